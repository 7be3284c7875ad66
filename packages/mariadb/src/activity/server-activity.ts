/** Reads and ends one server's connections with the administrator's account. An agent serves this, and on a machine the CLI runs it. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { databaseFolder, storedDatabases } from '../databases.ts';
import { pollUntil, UserError } from '@holdfast/base';
import type { Account } from '../accounts.ts';
import { errorNumber } from '../server-error.ts';
import { ServerSession, type ServerRow } from '../server-session.ts';
import {
  connectionsOf,
  ownerOf,
  type MetadataLock,
  type Process,
  type ServerConnection,
  type ServerSnapshot,
} from './connections.ts';
import { READ_LENGTH } from './statement-shape.ts';
import { preparedTransactions } from '../prepared-transactions.ts';

/** `rolling-back` and `committing` end by themselves, and keep their locks until then. */
export type KillOutcome = 'ended' | 'rolling-back' | 'committing';

export interface ServerActivity {
  connections(): Promise<ServerConnection[]>;
  /** @throws UserError if there is no such connection, or Holdfast needs it */
  kill(connection: number): Promise<{ readonly owner: string; readonly outcome: KillOutcome }>;
}

/** The timeout of each query, and how long a kill waits for each of its two steps, in ms. */
const ACTIVITY_TIMEOUT = 5_000;
const UNKNOWN_TABLE = 1109;
const UNKNOWN_THREAD = 1094;

const PROCESSES = `SELECT ID, QUERY_ID, USER, HOST, COMMAND, STATE, TIME_MS, LEFT(INFO, ${READ_LENGTH}) AS INFO
  FROM information_schema.PROCESSLIST WHERE ID <> CONNECTION_ID()`;
/** `trx_started` is in the system's time zone. */
const TRANSACTIONS = `SELECT trx_mysql_thread_id AS id, trx_rows_locked AS locked, trx_rows_modified AS changed,
    CAST(trx_id AS CHAR) AS trx, trx_lock_structs AS structs, trx_requested_lock_id AS requested, trx_state AS state,
    TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(UTC_TIMESTAMP(), '+00:00', 'SYSTEM')) AS seconds
  FROM information_schema.INNODB_TRX`;
/** `INNODB_LOCK_WAITS` has a row for each pair in a queue, and joining it keeps a server busy for minutes when a thousand wait. */
const ROW_LOCKS = 'SELECT lock_id, lock_table FROM information_schema.INNODB_LOCKS';
const LOCKS =
  'SELECT THREAD_ID, LOCK_TYPE, LOCK_MODE, TABLE_SCHEMA, TABLE_NAME FROM information_schema.METADATA_LOCK_INFO';

export function serverActivity(socketPath: string, admin: () => Account): ServerActivity {
  const using = async <Result>(work: (session: ServerSession) => Promise<Result>): Promise<Result> => {
    const session = await ServerSession.open(socketPath, admin(), ACTIVITY_TIMEOUT);
    return work(session).finally(() => session.end());
  };
  return {
    connections: () => using(async (session) => connectionsOf(await snapshotOf(session))),
    kill: (connection) => using((session) => kill(session, connection)),
  };
}

async function snapshotOf(session: ServerSession): Promise<ServerSnapshot> {
  // InnoDB serves both from one snapshot if the second follows within 100 ms.
  const open = await session.rows(TRANSACTIONS);
  const transactions = new Map(open.map((row) => [Number(row['id']), row]));
  const rowLocks = (await session.rows(ROW_LOCKS)).map(({ lock_id: id, lock_table: name }) => ({
    id: String(id),
    table: /`\.`(.*?)`/.exec(String(name))?.[1] ?? String(name),
  }));
  const processes = (await session.rows(PROCESSES)).map((row) =>
    processOf(row, transactions.get(Number(row['ID']))),
  );
  const locks = await metadataLocks(session);
  return { processes: [...processes, ...(await detachedOf(session, open, rowLocks))], rowLocks, locks };
}

async function metadataLocks(session: ServerSession): Promise<MetadataLock[]> {
  // A server also starts where the plugin metadata_lock_info is not installed.
  const locks = await session.rows(LOCKS).catch((error: unknown) => {
    if (errorNumber(error) !== UNKNOWN_TABLE) throw error;
    return [];
  });
  return locks.map((row) => ({
    holder: Number(row['THREAD_ID']),
    type: String(row['LOCK_TYPE']),
    mode: String(row['LOCK_MODE']),
    name: String(row[row['LOCK_TYPE'] === 'User lock' ? 'TABLE_SCHEMA' : 'TABLE_NAME'] ?? ''),
  }));
}

/**
 * A transaction has no connection once its client has left after `XA PREPARE`, and while it is rolled back after a crash. A replica has
 * the primary's prepared ones too, and must not be the place where they are ended.
 */
async function detachedOf(
  session: ServerSession,
  open: readonly ServerRow[],
  rowLocks: ServerSnapshot['rowLocks'],
): Promise<Process[]> {
  const rows = open.filter(({ id, structs }) => Number(id) === 0 && Number(structs) > 0);
  if (rows.length === 0) return [];
  const isReplica = (await session.text('@@read_only + 0')) !== '0';
  const prepared = await preparedTransactions(session);
  return rows.flatMap((row, index) => {
    const xids = row['state'] === 'ROLLING BACK' ? [] : prepared;
    const isInTheWay = rowLocks.some(({ id }) => id.startsWith(`${row['trx']}:`));
    // InnoDB's own transactions, such as those for statistics, have no connection either, but are short.
    if (!isInTheWay && (isReplica || (xids.length === 0 && Number(row['seconds']) < 2))) return [];
    const kind =
      xids.length > 0
        ? 'prepared XA transaction'
        : row['state'] === 'ROLLING BACK'
          ? 'rollback'
          : 'transaction';
    const about = {
      ID: -1 - index,
      STATE: `${kind} without a connection`,
      TIME_MS: Number(row['seconds']) * 1_000,
    };
    return { ...processOf(about, row), detached: { xids } };
  });
}

function processOf(row: ServerRow, transaction?: ServerRow): Process {
  const text = (column: string): string => String(row[column] ?? '');
  return {
    id: Number(row['ID']),
    user: text('USER'),
    host: text('HOST'),
    command: text('COMMAND'),
    state: text('STATE'),
    time: Math.round(Number(row['TIME_MS'])),
    sql: text('INFO'),
    ...(transaction && {
      transaction: {
        time: Number(transaction['seconds']) * 1_000,
        rowsLocked: Number(transaction['locked']),
        rowsChanged: Number(transaction['changed']),
      },
    }),
    ...(Number(transaction?.['structs']) > 0 && {
      locking: {
        transaction: String(transaction?.['trx']),
        requested: String(transaction?.['requested'] ?? ''),
      },
    }),
  };
}

/**
 * The statement is cancelled first, because an SQL proxy would repeat a read whose connection was lost. Both kills are soft: a hard one
 * ends a commit's wait for the standby, and MariaDB then acknowledges a write that only the primary has.
 */
async function kill(session: ServerSession, id: number): ReturnType<ServerActivity['kill']> {
  const find = async (): Promise<ServerRow | undefined> =>
    (await session.rows(`${PROCESSES} AND ID = ?`, [id]))[0];
  const until = (isDone: (row: ServerRow | undefined) => boolean): Promise<unknown> =>
    pollUntil(async () => isDone(await find()), { interval: 20, timeout: ACTIVITY_TIMEOUT });
  const send = (scope: string): Promise<void> =>
    session.run(`KILL SOFT ${scope} ${id}`).catch((error: unknown) => {
      if (errorNumber(error) !== UNKNOWN_THREAD) throw error;
    });
  const found = await find();
  if (found === undefined) throw new UserError(`there is no connection ${id}; see: holdfast database top`);
  const locks = (await metadataLocks(session)).filter(({ holder }) => holder === id);
  const { owner, isInternal } = ownerOf(processOf(found), locks);
  if (isInternal)
    throw new UserError(`connection ${id} is Holdfast's own (${owner}); end the one that it waits for`);
  if (found['COMMAND'] !== 'Sleep') {
    await send('QUERY');
    await until((row) => row?.['QUERY_ID'] !== found['QUERY_ID'] || row?.['COMMAND'] === 'Sleep');
  }
  await send('CONNECTION');
  if ((await until((row) => row === undefined)) === true) return { owner, outcome: 'ended' };
  return {
    owner,
    outcome: /semi-sync|commit/i.test(String((await find())?.['STATE'])) ? 'committing' : 'rolling-back',
  };
}

/** Returns when a table or view of any database was last created or altered, in ms since the epoch. `TRUNCATE` does not count. */
export async function schemaChangedAt(data: string, main: string): Promise<number> {
  const databases = await storedDatabases(data, main).catch(() => []);
  const times = await Promise.all(databases.map((name) => lastDefinition(join(data, databaseFolder(name)))));
  return Math.max(0, ...times);
}

async function lastDefinition(folder: string): Promise<number> {
  const files = (await readdir(folder).catch(() => [])).filter((name) => name.endsWith('.frm'));
  const times = await Promise.all(
    files.map((name) =>
      stat(join(folder, name)).then(
        ({ ctimeMs }) => ctimeMs,
        () => 0,
      ),
    ),
  );
  return times.reduce((a, b) => Math.max(a, b), 0);
}
