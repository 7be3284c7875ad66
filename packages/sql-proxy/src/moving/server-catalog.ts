/** What all sessions of a server have in common. One of them asks, and the others use its answer while that is fresh. */
import type { Route } from '../routing/route-table.ts';
import type { ServerConnection } from '../server-connection.ts';
import { StoredCode } from '../state/stored-code.ts';
import {
  NOT_OF_SESSIONS,
  parseValues,
  readSql,
  valuesSql,
  type Defaults,
} from '../state/system-variables.ts';
import { SEQUENCES, STORED_CODE } from './routines.ts';

/** The proxy's own statements must not depend on the session's limits. Nor on its character set, so their strings name their own. */
export function unlimited(sql: string): string {
  return `SET STATEMENT sql_select_limit = 1000000, sql_big_selects = 1, max_statement_time = 0, max_error_count = 2000, sql_mode = 0 FOR ${sql}`;
}

/** An answer is asked for again after this many ms, or after a routing update. */
const MAX_AGE = 1_000;

class Shared<T> {
  readonly #ask: (server: ServerConnection) => Promise<T>;
  readonly #answers = new WeakMap<
    Route,
    { readonly answer: Promise<T>; readonly revision: unknown; until: number }
  >();

  constructor(ask: (server: ServerConnection) => Promise<T>) {
    this.#ask = ask;
  }

  /** @throws ServerError, and ServerLost */
  of(server: ServerConnection): Promise<T> {
    const { route } = server;
    const last = this.#answers.get(route);
    // The connection that has asked may have been closed meanwhile.
    if (last?.revision === route.update?.turn && last !== undefined && performance.now() < last.until)
      return last.answer.catch(() => this.#ask(server));
    const next = { answer: this.#ask(server), revision: route.update?.turn, until: Infinity };
    this.#answers.set(route, next);
    next.answer.then(
      () => (next.until = performance.now() + MAX_AGE),
      () => (next.until = 0),
    );
    return next.answer;
  }
}

/** With several writers, Galera overwrites each session's `auto_increment_increment` and `auto_increment_offset` with those of its server. */
const NAMES = `SELECT CAST(LOWER(VARIABLE_NAME) AS BINARY), CAST(VARIABLE_SCOPE AS BINARY),
  CAST(GLOBAL_VALUE_ORIGIN AS BINARY) FROM information_schema.SYSTEM_VARIABLES
  WHERE VARIABLE_SCOPE <> _latin1'GLOBAL' AND READ_ONLY = _latin1'NO' AND VARIABLE_NAME NOT RLIKE _latin1'${NOT_OF_SESSIONS}'
    AND NOT (@@global.wsrep_on AND @@global.wsrep_auto_increment_control AND VARIABLE_NAME RLIKE _latin1'^auto_increment_') ORDER BY 1`;
const COLLATIONS = `SELECT CAST(CONVERT(ID USING ascii) AS BINARY), CAST(CONCAT(CHARACTER_SET_NAME, _latin1' COLLATE ', COLLATION_NAME) AS BINARY)
  FROM information_schema.COLLATIONS WHERE CHARACTER_SET_NAME NOT RLIKE _latin1'^(binary|ucs2|utf16|utf32)'`;
/** The defaults of what has no global value. Any other such variable is a switch that is off. */
const SESSION_ONLY: Readonly<Record<string, string>> = {
  schema: 'NULL',
  role: 'NULL',
  timestamp: 'DEFAULT',
  insert_id: '0',
  default_master_connection: "x''",
};

/** A login's capabilities, its account or the proxy set these. */
const OF_LOGIN = [
  'sql_mode',
  'wait_timeout',
  'max_statement_time',
  'role',
  'session_track_state_change',
  'session_track_transaction_info',
];

export const defaults = new Shared(async (server): Promise<Defaults> => {
  const rows = await server.rows(unlimited(NAMES));
  const global = rows.flatMap(([name, scope]) => (scope === 'SESSION' ? (name ?? []) : []));
  const values = parseValues(global, await server.firstRow(readSql(global, 'global.')));
  const [kind] = await server.row(
    valuesSql([
      '@@version',
      '@@global.enforce_storage_engine',
      '@@global.wsrep_on',
      '@@global.wsrep_auto_increment_control',
    ]),
  );
  for (const name of ['schema', 'role', ...rows.map(([name]) => name ?? '')])
    if (!values.has(name)) values.set(name, SESSION_ONLY[name] ?? "_latin1'OFF'");
  const changed = rows.flatMap(([name, , origin]) => (origin === 'SQL' ? (name ?? []) : []));
  const collations = (await server.rows(unlimited(COLLATIONS))).map(
    ([id, names]) => [id ?? '', names ?? ''] as const,
  );
  return {
    kind: kind ?? '',
    values,
    unsettled: new Set([...changed, ...OF_LOGIN]),
    collations: new Map(collations),
  };
});

const sequencesByUser = new Map<string, Shared<string[]>>();

/** Returns the quoted names of the sequences that the connection's account can reach. */
export function sequencesOf(server: ServerConnection): Promise<string[]> {
  const ask = async (asked: ServerConnection): Promise<string[]> =>
    (await asked.rows(unlimited(`CALL ${SEQUENCES}()`))).map(([name]) => name ?? '');
  return sequencesByUser.getOrInsertComputed(server.user, () => new Shared(ask)).of(server);
}

export const storedCode = new Shared(
  async (server) => new StoredCode(await server.rows(unlimited(`CALL ${STORED_CODE}()`))),
);
