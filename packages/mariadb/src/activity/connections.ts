/** Lists what a server's connections do, and works out who blocks whom. Pure. */
import { defined } from '@holdfast/base';
import { adminUser, isMigratorUser, migratorUser, serviceOf, withoutSpread } from '../accounts.ts';
import { AWAIT_SUBMISSION } from '../ledger-tables.ts';
import { pausedStatement } from './lock-retry.ts';
import { shapeInAnyMode, statementShape } from './statement-shape.ts';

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
  /** Set if the transaction has InnoDB locks. Those that have only read all have the id 0. */
  readonly locking?: { readonly transaction: string; readonly requested: string };
  /** Set for a transaction that has no connection. Its `id` is then made up, and negative. */
  readonly detached?: Detached;
}

export interface Detached {
  /** The ids of the server's prepared XA transactions, one of which it is. MariaDB does not say which. It has none while it is rolled back. */
  readonly xids: readonly string[];
}

/** A metadata lock that is held. MariaDB does not list the requests that wait. */
export interface MetadataLock {
  readonly holder: number;
  readonly type: string;
  readonly mode: string;
  /** The table's name, or that of a named lock. */
  readonly name: string;
}

/** An InnoDB lock that is waited for, or that is in a waiting request's way. */
export interface RowLock {
  /** The transaction's id, a colon, and what is locked. */
  readonly id: string;
  readonly table: string;
}

export interface ServerSnapshot {
  readonly processes: readonly Process[];
  readonly locks: readonly MetadataLock[];
  readonly rowLocks: readonly RowLock[];
}

export interface ServerConnection extends Pick<Process, 'host' | 'time' | 'transaction' | 'detached'> {
  readonly connection: number;
  /** A service, an account of `database.accounts`, `migrator`, `shell`, `replication`, `backup` or `holdfast`. */
  readonly owner: string;
  /** It cannot be killed, because Holdfast needs it or it is `detached`. */
  readonly isInternal: boolean;
  readonly state: string;
  /** Without its values. It is empty while the connection is idle. */
  readonly statement: string;
  /** The connections that it waits for, and their lock in words. */
  readonly waitsFor?: { readonly lock: string; readonly holders: readonly number[] };
}

const SHELL_LOCK = 'holdfast-shell-';
/** `database shell` uses the migrator's account, and a lock is the only mark of a session that others can see. Nobody waits for this one. */
export const MARK_AS_SHELL = `DO GET_LOCK(CONCAT('${SHELL_LOCK}', CONNECTION_ID()), 0)`;

const TABLE_WAIT = 'Waiting for table metadata lock';
/** A schema change has one of these while it waits for the exclusive lock. */
const UPGRADABLE = /^MDL_SHARED_(?:UPGRADABLE|NO_WRITE|NO_READ_WRITE)$/;
const STOPS_READS = /^MDL_(?:EXCLUSIVE|SHARED_NO_READ_WRITE)$/;
const STOPS_WRITES = /^MDL_(?:EXCLUSIVE|SHARED_(?:NO_READ_WRITE|NO_WRITE|READ_ONLY))$/;
/** `FLUSH TABLES WITH READ LOCK` and the stages of a backup hold these. Writers hold the other backup locks. */
const FREEZES = /^MDL_BACKUP_(?:FTWRL|START|FLUSH|WAIT_)/;
/** Only `BACKUP STAGE` takes these, which a base backup and a server's clone both use. */
const BACKS_UP = /^MDL_BACKUP_(?:START|FLUSH|WAIT_)/;
const WANTS_TO_FREEZE = /^(?:flush|backup|set\b.*\bread_only)\b/i;
const READS = /^[\s(]*(?:select|with|show|explain|analyze)\b/i;
const CHANGES_TABLE = /^(?:alter|create|drop|rename|truncate|optimize|lock|flush|backup)\b/i;

type Wait = ServerConnection['waitsFor'];
type Shaped = Process & { readonly shape: string };

/** Returns the connections that run a statement, have an open transaction, or hold a lock, and the transactions without one. */
export function connectionsOf({
  processes: listed,
  locks: held,
  rowLocks,
}: ServerSnapshot): ServerConnection[] {
  const locks = held.filter((lock) => !isShellMark(lock));
  const heldBy = Map.groupBy(held, ({ holder }) => holder);
  const processes = listed.map(withoutPause).map((one) => ({ ...one, shape: shapeInAnyMode(one.sql) }));
  const rowWait = rowWaits(processes, rowLocks);
  const metadataWait = metadataWaits(processes, locks);
  const withLock = new Set(locks.map(({ holder }) => holder));
  const all = processes.map((process): ServerConnection => {
    const { id, host, time, transaction, shape, state, command, detached } = process;
    const waitsFor = rowWait(process) ?? metadataWait(process);
    const holders = [...new Set(waitsFor?.holders)].filter((holder) => holder !== id);
    const idle = idleState(transaction !== undefined, withLock.has(id));
    return {
      connection: id,
      ...(detached === undefined
        ? ownerOf(process, heldBy.get(id))
        : { owner: '-', isInternal: true, detached }),
      host,
      time,
      state: command === 'Sleep' ? idle : state || command,
      statement: shape,
      ...defined({ transaction, waitsFor: waitsFor && { ...waitsFor, holders } }),
    };
  });
  const involved = new Set(all.flatMap(({ waitsFor }) => waitsFor?.holders ?? []));
  return all.filter(
    (one) =>
      involved.has(one.connection) ||
      (one.waitsFor ?? one.detached) !== undefined ||
      (!one.isInternal && one.state !== 'idle'),
  );
}

function idleState(isInTransaction: boolean, hasLock: boolean): string {
  if (isInTransaction) return 'idle in a transaction';
  return hasLock ? 'idle with a lock' : 'idle';
}

function withoutPause(process: Process): Process {
  const sql = isMigratorUser(process.user) ? pausedStatement(process.sql) : undefined;
  return sql === undefined ? process : { ...process, sql, state: TABLE_WAIT };
}

function isShellMark({ type, name }: MetadataLock): boolean {
  return type === 'User lock' && name.startsWith(SHELL_LOCK);
}

/** @param locks those that the connection holds, which tell the users of one account apart */
export function ownerOf(
  { user: account, sql }: Pick<Process, 'user' | 'sql'>,
  locks: readonly MetadataLock[] = [],
): Pick<ServerConnection, 'owner' | 'isInternal'> {
  const user = withoutSpread(account);
  // The idle ledger waits in one long statement.
  if (user === migratorUser && sql === AWAIT_SUBMISSION) return { owner: 'holdfast', isInternal: true };
  if (isMigratorUser(user))
    return { owner: locks.some(isShellMark) ? 'shell' : 'migrator', isInternal: false };
  const isBackup = /^backup\b/i.test(sql) || locks.some(({ mode }) => BACKS_UP.test(mode));
  if (user === adminUser) return { owner: isBackup ? 'backup' : 'holdfast', isInternal: true };
  if (/^(?:system user|event_scheduler|holdfast-replica-.*|holdfast-heartbeat)$/.test(user))
    return { owner: user === 'event_scheduler' ? 'holdfast' : 'replication', isInternal: true };
  return { owner: serviceOf(user).replace(/^holdfast-(?:reader-|writer-)?/, ''), isInternal: false };
}

/** A request waits for those that have a lock on its row. The requests ahead of it in the queue are not named, because they only wait too. */
function rowWaits(processes: readonly Process[], locks: readonly RowLock[]): (waiter: Process) => Wait {
  const placeOf = (id: string): string => id.slice(id.indexOf(':'));
  const owners = Map.groupBy(processes, ({ locking }) => locking?.transaction);
  const waits = new Map<string, Wait>();
  for (const [place, same] of Map.groupBy(locks, ({ id }) => placeOf(id))) {
    const holders = same.flatMap(({ id }) =>
      (owners.get(id.slice(0, -place.length)) ?? []).filter(({ locking }) => locking?.requested !== id),
    );
    waits.set(place, { lock: `a row lock in ${same[0]?.table}`, holders: holders.map(({ id }) => id) });
  }
  return ({ locking }) => (locking?.requested ? waits.get(placeOf(locking.requested)) : undefined);
}

/** Returns a function that finds what one connection waits for. The work that all connections share is done only once. */
function metadataWaits(
  processes: readonly Shaped[],
  locks: readonly MetadataLock[],
): (waiter: Shaped) => Wait {
  const ofType = Map.groupBy(locks, ({ type }) => type);
  const freezers = processes.filter(({ shape }) => WANTS_TO_FREEZE.test(shape)).map(({ id }) => id);
  const tableWait = tableWaits(processes, locks);
  return (waiter) => {
    const others = (type: string): MetadataLock[] =>
      ofType.get(type)?.filter(({ holder }) => holder !== waiter.id) ?? [];
    if (waiter.state === 'User lock')
      return waitFor(
        'a named lock',
        others('User lock').filter(({ name }) => waiter.sql.includes(name)),
      );
    if (waiter.state !== 'Waiting for backup lock')
      return /^Waiting for (?:.* lock|table flush)$/.test(waiter.state) ? tableWait(waiter) : undefined;
    if (WANTS_TO_FREEZE.test(waiter.shape)) return waitFor('a write or a table lock', others('Backup lock'));
    const frozen = others('Backup lock').filter(({ mode }) => FREEZES.test(mode));
    return frozen.length > 0
      ? waitFor('the global lock', frozen)
      : { lock: 'the global lock', holders: freezers };
  };
}

function waitFor(lock: string, held: readonly MetadataLock[]): Wait {
  return { lock, holders: held.map(({ holder }) => holder) };
}

function tableWaits(processes: readonly Shaped[], locks: readonly MetadataLock[]): (waiter: Shaped) => Wait {
  const onTables = locks.filter(({ type, name }) => name !== '' && type !== 'User lock');
  const byName = Map.groupBy(onTables, ({ name }) => name);
  const byHolder = Map.groupBy(onTables, ({ holder }) => holder);
  const wantedBy = ({ id, sql }: Process): Set<string> => {
    const own = byHolder.get(id)?.filter(({ mode }) => UPGRADABLE.test(mode)) ?? [];
    return new Set([...own.map(({ name }) => name), ...namesIn(sql).filter((name) => byName.has(name))]);
  };
  const changes = processes
    .filter(({ state, shape }) => state === TABLE_WAIT && CHANGES_TABLE.test(shape))
    .map((one) => ({ id: one.id, tables: wantedBy(one) }));
  const lock = (names: Iterable<string>): string =>
    `a lock on ${[...new Set(names)].join(', ') || 'a table'}`;
  return (waiter) => {
    const tables = wantedBy(waiter);
    const held = [...tables]
      .flatMap((name) => byName.get(name) ?? [])
      .filter(({ holder }) => holder !== waiter.id);
    const stops = READS.test(waiter.shape) ? STOPS_READS : STOPS_WRITES;
    const holders = CHANGES_TABLE.test(waiter.shape) ? held : held.filter(({ mode }) => stops.test(mode));
    if (holders.length > 0) return waitFor(lock(holders.map(({ name }) => name)), holders);
    // A waiting schema change blocks later requests. If a view or trigger hides which table is meant, all waiting ones are named.
    const queued = changes.filter(({ id }) => id !== waiter.id);
    const ahead = queued.filter((one) => !one.tables.isDisjointFrom(tables));
    const first = ahead.length > 0 ? ahead : queued;
    return { lock: lock(first.flatMap((one) => [...one.tables])), holders: first.map(({ id }) => id) };
  };
}

/** Returns the words that may be tables' names. String literals are left out. */
function namesIn(sql: string): string[] {
  const shape = statementShape(sql, { hasEscapes: true, hasAnsiQuotes: true });
  return [...shape.matchAll(/`([^`]+)`|"([^"]+)"|[\p{L}\d_$]+/gu)].map(
    ([word, quoted, ansi]) => quoted ?? ansi ?? word,
  );
}
