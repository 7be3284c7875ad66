/**
 * Reads the server variables that affect a statement's outcome or how a definition is printed. Any of hundreds might,
 * so it reads every variable with a non-default value, except those about the machine.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';

/** Values by name, in the form that SET accepts. */
export type Variables = Readonly<Record<string, string | number>>;

/** Name parts of the variables about memory, files, networking, logs, replication and background work. */
const aboutMachine = new Set(
  (
    'adaptive allowlist binlog buffer cache checkpoint commit concurrency connect connection connections defragment dir ' +
    'directory doublewrite dump encryption expire file files flush gtid host io log logs lru master monitor neighbors ' +
    'pagecache password path performance pool port prepared purge queue read_ahead relay replicate replication report rpl ' +
    'secure size slave socket spin ssl sync tcp thread threads throttle timeout tls undo warnings wsrep'
  ).split(' '),
);
/** Variables that the shadow or the session sets itself, or that affect only messages. */
const own = new Set([
  'autocommit',
  'completion_type',
  'event_scheduler',
  'lc_messages',
  'read_only',
  'server_id',
  'sql_select_limit',
]);

const unusual = {
  /** Global values that differ from MariaDB's defaults. */
  server: { value: 'GLOBAL_VALUE', usual: 'DEFAULT_VALUE', scope: '%' },
  /** Session values that differ from the global ones, because of an init statement or an account's limit. */
  session: { value: 'SESSION_VALUE', usual: 'GLOBAL_VALUE', scope: 'SESSION' },
} as const;

const numbers = /^(?:BIGINT|INT|DOUBLE)/;

/** Reads the non-default variables from information_schema, which every account may see. */
export async function readNonDefault(connection: Connection, of: keyof typeof unusual): Promise<Variables> {
  const { value, usual, scope } = unusual[of];
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT LOWER(VARIABLE_NAME) AS name, ${value} AS value, VARIABLE_TYPE AS type
     FROM information_schema.SYSTEM_VARIABLES
     WHERE READ_ONLY = 'NO' AND VARIABLE_SCOPE LIKE ? AND BINARY ${value} <> BINARY ${usual} ORDER BY 1`,
    [scope],
  );
  const found = (rows as Readonly<Record<'name' | 'value' | 'type', string>>[]).filter(({ name }) =>
    matters(name),
  );
  return Object.fromEntries(
    found.map(({ name, value, type }) => [name, numbers.test(type) ? Number(value) : value]),
  );
}

/** Returns whether a variable may affect a statement's outcome. Pure. */
export function matters(name: string): boolean {
  return !own.has(name) && !name.split('_').some((word) => aboutMachine.has(word));
}
