/**
 * Finds the connections whose locks a replica's applier threads wait for. MariaDB says who holds a metadata lock, but not which one a
 * thread waits for. A waiting request keeps later ones out, though, so a request of our own that fails at once reveals the table.
 */
import { errorNumber, refusalNumber, type ServerRow, type ServerSession } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';

export interface LockHolder {
  readonly id: number;
  readonly user: string;
  /** What it holds, in words. It never has a statement's text, which may contain user data. */
  readonly lock: string;
}

type Session = Pick<ServerSession, 'rows' | 'run'>;

const LOCK_WAIT_TIMEOUT = 1205;
const UNKNOWN_TABLE = 1109;

const PROCESSES = 'information_schema.PROCESSLIST';
const IS_CLIENT =
  "holder.USER <> 'system user' AND holder.ID <> CONNECTION_ID() AND holder.COMMAND <> 'Killed'";
const HOLDER = 'holder.ID AS id, holder.USER AS user';

const WAITS = `SELECT DISTINCT STATE AS state FROM ${PROCESSES} WHERE USER = 'system user' AND STATE LIKE 'Waiting for % lock'`;

/** All transactions that have only read have the id 0, so this also returns those that have locked other rows. */
const ROW_LOCKS = `SELECT DISTINCT ${HOLDER}, blocking_lock_id AS record FROM information_schema.INNODB_LOCK_WAITS
  JOIN information_schema.INNODB_TRX AS waiting ON waiting.trx_id = requesting_trx_id
  JOIN ${PROCESSES} AS applier ON applier.ID = waiting.trx_mysql_thread_id AND applier.USER = 'system user'
  JOIN information_schema.INNODB_TRX AS holding ON holding.trx_id = blocking_trx_id AND holding.trx_rows_locked > 0
  JOIN ${PROCESSES} AS holder ON holder.ID = holding.trx_mysql_thread_id WHERE ${IS_CLIENT}`;

/** A routine cannot be probed, but the statement that waits for it has its name. */
const METADATA_LOCKS = `SELECT ${HOLDER}, LOCK_MODE AS mode, LOCK_TYPE AS type, TABLE_SCHEMA AS db, TABLE_NAME AS name,
    EXISTS (SELECT 1 FROM ${PROCESSES} AS applier WHERE applier.USER = 'system user'
      AND applier.STATE = CONCAT('Waiting for ', LOCK_TYPE) AND INSTR(applier.INFO, TABLE_NAME)) AS isNamed
  FROM information_schema.METADATA_LOCK_INFO JOIN ${PROCESSES} AS holder ON holder.ID = THREAD_ID WHERE ${IS_CLIENT}`;

/** @returns `unknown` if an applier waits for a metadata lock, and the server lacks the plugin that lists them */
export async function lockHolders(session: Session): Promise<LockHolder[] | 'unknown'> {
  const waits = (await session.rows(WAITS)).map(({ state }) => String(state));
  const holders = (await rowLocks(session)).map((row) => holderOf(row, 'a row lock'));
  if (waits.length === 0) return holders;
  const locks = await session.rows(METADATA_LOCKS).catch((error: unknown) => {
    if (errorNumber(error) !== UNKNOWN_TABLE) throw error;
  });
  if (locks === undefined) return holders.length > 0 ? holders : 'unknown';
  holders.push(...(await awaitedLocks(session, locks, waits)));
  return [...new Map(holders.map((holder) => [holder.id, holder])).values()];
}

/** Only InnoDB's monitor tells several locking readers apart. */
async function rowLocks(session: Session): Promise<readonly ServerRow[]> {
  const suspects = await session.rows(ROW_LOCKS);
  if (suspects.length < 2) return suspects;
  await session.run('SET GLOBAL innodb_status_output_locks = 1');
  const [monitor] = await session.rows('SHOW ENGINE INNODB STATUS');
  await session.run('SET GLOBAL innodb_status_output_locks = 0');
  const transactions = String(monitor?.['Status']).split('\n---TRANSACTION ');
  return suspects.filter(({ id, record }) =>
    mayHold(
      transactions.find((text) => text.includes(` thread id ${id}, `)),
      String(record),
    ),
  );
}

/**
 * The monitor leaves out transactions and locks if there are many, and then proves nothing.
 * @param record `TRANSACTION:SPACE:PAGE:HEAP`
 */
function mayHold(transaction: string | undefined, record: string): boolean {
  const [, space, page, heap] = record.split(':');
  if (transaction === undefined || heap === undefined || transaction.includes('SUPPRESSING')) return true;
  return transaction
    .split('\nRECORD LOCKS ')
    .some(
      (lock) =>
        lock.startsWith(`space id ${space} page no ${page} `) && new RegExp(`heap no ${heap}\\b`).test(lock),
    );
}

async function awaitedLocks(
  session: Session,
  locks: readonly ServerRow[],
  waits: readonly string[],
): Promise<LockHolder[]> {
  const probes = new Map<string | undefined, boolean>();
  for (const probe of new Set(locks.map(probeFor)))
    if (probe !== undefined) probes.set(probe, await mustWait(session, probe));
  return locks
    .filter((row) => probes.get(probeFor(row)) ?? isAwaitedOtherwise(row, waits))
    .map((row) =>
      holderOf(row, row['name'] ? `a lock on ${row['db']}.${row['name']}` : 'the global read lock'),
    );
}

function holderOf({ id, user }: ServerRow, lock: string): LockHolder {
  return { id: Number(id), user: String(user), lock };
}

/** Returns a statement that has to wait exactly if a request waits for this lock on a table. Only `LOCK TABLES` stops row changes. */
function probeFor({ type, mode, db, name }: ServerRow): string | undefined {
  if (type !== 'Table metadata lock') return undefined;
  const table = `${quotedName(String(db))}.${quotedName(String(name))}`;
  return mode === 'MDL_SHARED_READ_ONLY'
    ? `LOCK TABLES ${table} READ NOWAIT`
    : `SET STATEMENT lock_wait_timeout = 0 FOR SELECT 1 FROM ${table} LIMIT 0`;
}

/** The locks of a backup or a clone are left alone, since they end by themselves. */
function isAwaitedOtherwise({ mode, isNamed }: ServerRow, waits: readonly string[]): boolean {
  const isGlobal = String(mode).startsWith('MDL_BACKUP_FTWRL');
  return isGlobal
    ? waits.includes('Waiting for backup lock')
    : isNamed === 1 && !String(mode).startsWith('MDL_BACKUP');
}

async function mustWait(session: Session, probe: string): Promise<boolean> {
  const refusal = await session.run(probe, 'UNLOCK TABLES').catch(refusalNumber);
  return refusal === LOCK_WAIT_TIMEOUT;
}
