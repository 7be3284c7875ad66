/** Lists what a server's connections do, and works out who blocks whom. Pure. */
import { defined } from '../../base/defined.ts';
import { adminUser, migratorUser, serviceOf } from '../accounts.ts';
import { pausedStatement } from './lock-retry.ts';
import { statementShape } from './statement-shape.ts';

/** A row of the process list, with its InnoDB transaction. Durations are in ms. */
export interface Process {
  readonly id: number;
  readonly user: string;
  /** The client's address and port. */
  readonly host: string;
  readonly command: string;
  readonly state: string;
  readonly time: number;
  readonly sql: string;
  readonly transaction?: { readonly time: number; readonly rowsLocked: number; readonly rowsChanged: number };
}

/** A metadata lock that is held. MariaDB does not list the requests that wait. */
export interface MetadataLock {
  readonly holder: number;
  readonly type: string;
  readonly mode: string;
  /** The table's name, or that of a named lock. */
  readonly name: string;
}

export interface ServerSnapshot {
  readonly processes: readonly Process[];
  readonly locks: readonly MetadataLock[];
  readonly rowWaits: readonly { readonly waiter: number; readonly holder: number; readonly table: string }[];
}

export interface ServerConnection extends Pick<Process, 'host' | 'time' | 'transaction'> {
  readonly connection: number;
  /** A service, an account of `database.accounts`, `migrator`, `replication`, `backup` or `holdfast`. */
  readonly owner: string;
  /** Holdfast needs it, so it cannot be ended. */
  readonly isInternal: boolean;
  readonly state: string;
  /** Without its values. It is empty while the connection is idle. */
  readonly statement: string;
  /** The connections that it waits for, and their lock in words. */
  readonly waitsFor?: { readonly lock: string; readonly holders: readonly number[] };
}

const TABLE_WAIT = 'Waiting for table metadata lock';
/** A schema change has one of these while it waits for the exclusive lock. */
const UPGRADABLE = /^MDL_SHARED_(?:UPGRADABLE|NO_WRITE|NO_READ_WRITE)$/;
const STOPS_READS = /^MDL_(?:EXCLUSIVE|SHARED_NO_READ_WRITE)$/;
const STOPS_WRITES = /^MDL_(?:EXCLUSIVE|SHARED_(?:NO_READ_WRITE|NO_WRITE|READ_ONLY))$/;
/** `FLUSH TABLES WITH READ LOCK` and the stages of a backup hold these. Writers hold the other backup locks. */
const FREEZES = /^MDL_BACKUP_(?:FTWRL|START|FLUSH|WAIT_)/;
const WANTS_TO_FREEZE = /^(?:flush|backup|set\b.*\bread_only)\b/i;
const READS = /^[\s(]*(?:select|with|show|explain|analyze)\b/i;
const CHANGES_TABLE = /^(?:alter|create|drop|rename|truncate|optimize|lock|flush|backup)\b/i;

/** Returns the connections that run a statement, have an open transaction, or hold a lock. */
export function connectionsOf({ processes: listed, locks, rowWaits }: ServerSnapshot): ServerConnection[] {
  const processes = listed.map(withoutPause);
  const all = processes.map((process): ServerConnection => {
    const { id, host, time, transaction, sql, state, command } = process;
    const rows = rowWaits.filter(({ waiter }) => waiter === id);
    const waitsFor =
      rows[0] === undefined
        ? metadataWait(process, processes, locks)
        : { lock: `a row lock in ${rows[0].table}`, holders: rows.map(({ holder }) => holder) };
    const holders = [...new Set(waitsFor?.holders)].filter((holder) => holder !== id);
    const idle = idleState(
      transaction !== undefined,
      locks.some(({ holder }) => holder === id),
    );
    return {
      connection: id,
      ...ownerOf(process),
      host,
      time,
      state: command === 'Sleep' ? idle : state || command,
      statement: statementShape(sql),
      ...defined({ transaction, waitsFor: waitsFor && { ...waitsFor, holders } }),
    };
  });
  const involved = new Set(all.flatMap(({ waitsFor }) => waitsFor?.holders ?? []));
  return all.filter(
    (one) =>
      involved.has(one.connection) || one.waitsFor !== undefined || (!one.isInternal && one.state !== 'idle'),
  );
}

function idleState(isInTransaction: boolean, hasLock: boolean): string {
  if (isInTransaction) return 'idle in a transaction';
  return hasLock ? 'idle with a lock' : 'idle';
}

function withoutPause(process: Process): Process {
  const sql = process.user === migratorUser ? pausedStatement(process.sql) : undefined;
  return sql === undefined ? process : { ...process, sql, state: TABLE_WAIT };
}

export function ownerOf({
  user,
  sql,
}: Pick<Process, 'user' | 'sql'>): Pick<ServerConnection, 'owner' | 'isInternal'> {
  if (user === migratorUser) return { owner: 'migrator', isInternal: false };
  if (user === adminUser) return { owner: /^backup\b/i.test(sql) ? 'backup' : 'holdfast', isInternal: true };
  if (/^(?:system user|event_scheduler|holdfast-replica-.*|holdfast-heartbeat)$/.test(user))
    return { owner: user === 'event_scheduler' ? 'holdfast' : 'replication', isInternal: true };
  return { owner: serviceOf(user).replace(/^holdfast-(?:reader-|writer-)?/, ''), isInternal: false };
}

function metadataWait(
  waiter: Process,
  processes: readonly Process[],
  locks: readonly MetadataLock[],
): ServerConnection['waitsFor'] {
  const others = locks.filter(({ holder }) => holder !== waiter.id);
  const wait = (lock: string, held: readonly MetadataLock[]): ServerConnection['waitsFor'] => ({
    lock,
    holders: held.map(({ holder }) => holder),
  });
  if (waiter.state === 'User lock')
    return wait(
      'a named lock',
      others.filter(({ type, name }) => type === 'User lock' && waiter.sql.includes(name)),
    );
  if (waiter.state === 'Waiting for backup lock') {
    const held = others.filter(({ type }) => type === 'Backup lock');
    if (WANTS_TO_FREEZE.test(statementShape(waiter.sql))) return wait('a write or a table lock', held);
    const frozen = held.filter(({ mode }) => FREEZES.test(mode));
    const queued = processes.filter(({ sql }) => WANTS_TO_FREEZE.test(statementShape(sql)));
    return {
      lock: 'the global lock',
      holders: frozen.length > 0 ? frozen.map(({ holder }) => holder) : queued.map(({ id }) => id),
    };
  }
  return /^Waiting for (?:.* lock|table flush)$/.test(waiter.state)
    ? tableWait(waiter, processes, locks)
    : undefined;
}

function tableWait(
  waiter: Process,
  processes: readonly Process[],
  locks: readonly MetadataLock[],
): ServerConnection['waitsFor'] {
  const onTables = locks.filter(({ type, name }) => name !== '' && type !== 'User lock');
  const wantedBy = ({ id, sql }: Process): Set<string> => {
    const own = onTables.filter(({ holder, mode }) => holder === id && UPGRADABLE.test(mode));
    const words = new Set(namesIn(sql));
    return new Set([...own, ...onTables.filter(({ name }) => words.has(name))].map(({ name }) => name));
  };
  const [tables, shape] = [wantedBy(waiter), statementShape(waiter.sql)];
  const held = onTables.filter(({ holder, name }) => holder !== waiter.id && tables.has(name));
  const stops = READS.test(shape) ? STOPS_READS : STOPS_WRITES;
  const holders = CHANGES_TABLE.test(shape) ? held : held.filter(({ mode }) => stops.test(mode));
  const lock = (names: Iterable<string>): string =>
    `a lock on ${[...new Set(names)].join(', ') || 'a table'}`;
  if (holders.length > 0)
    return { lock: lock(holders.map(({ name }) => name)), holders: holders.map(({ holder }) => holder) };
  // A request that waits keeps later ones out. A view or a trigger hides the table, so then each such request is named.
  const queued = processes.filter(
    ({ id, state, sql }) =>
      id !== waiter.id && state === TABLE_WAIT && CHANGES_TABLE.test(statementShape(sql)),
  );
  const ahead = queued.filter((one) => !wantedBy(one).isDisjointFrom(tables));
  const first = ahead.length > 0 ? ahead : queued;
  return { lock: lock(first.flatMap((one) => [...wantedBy(one)])), holders: first.map(({ id }) => id) };
}

/** Values are left out, because a text in a row is no table. */
function namesIn(sql: string): string[] {
  const shape = statementShape(sql, { hasEscapes: true, hasAnsiQuotes: true });
  return [...shape.matchAll(/`([^`]+)`|"([^"]+)"|[\p{L}\d_$]+/gu)].map(
    ([word, quoted, ansi]) => quoted ?? ansi ?? word,
  );
}
