/** Restores into a folder of its own, on a server without a network. Nothing of the live database is touched. */
import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, UserError } from '@holdfast/base';
import { identify } from '@holdfast/base/processes';
import { printable } from '@holdfast/base/text';
import type { ServerRow, ServerSession } from '@holdfast/mariadb';
import {
  readEvents,
  replayOptions,
  restoreEventStatuses,
  type StoredEvent,
} from '@holdfast/mariadb-ha/backup';
import {
  pathForFolder,
  startTool,
  TOLERATE_MEMORY_TABLES,
  withTemporaryServer,
  type TemporaryServer,
  type TemporaryServerOptions,
  type ToolEnvironment,
} from '@holdfast/mariadb-ha/server';
import { DamagedArchive, type Archive } from '../archive/archive.ts';
import type { DependentStatement } from '../archive/dependent-statements.ts';
import type { Base } from '../archive/format.ts';
import type { Route } from '../archive/history.ts';
import { recordDamage } from '../archive/holes.ts';
import { eventStatuses } from './event-status.ts';
import { rebuildUnlinked } from './linked-tables.ts';
import { writeRelayLogs, type RelayLog } from './relay-log.ts';
import { unpackBase } from './unpack-base.ts';
import type { Work } from './work.ts';

export const RESTORE_USER = 'holdfast-restore';
/** CHECK TABLE on a large table takes long, in ms. */
const QUERY_TIMEOUT_MS = 24 * 3_600_000;
const WAIT_SECONDS = 0.5;
const ROW_NOT_FOUND = 1032;
const RELAY_LOG = 'relay.000001';

export interface Scratch extends ToolEnvironment, AsyncDisposable {
  readonly data: string;
}

/** Creates a folder for one restore, and removes those of processes that were killed. */
export async function openScratch({ installation: { scratch: parent, env } }: Work): Promise<Scratch> {
  await mkdir(parent, { recursive: true, mode: 0o700 });
  for (const name of await readdir(parent)) {
    const pid = /^restore-(\d+)-/.exec(name)?.[1];
    if (pid !== undefined && identify(Number(pid)) === undefined)
      await rm(join(parent, name), { recursive: true, force: true });
  }
  const scratch = await mkdtemp(join(parent, `restore-${process.pid}-`));
  return {
    scratch,
    searchPath: pathForFolder(env['PATH'] ?? '', scratch),
    data: join(scratch, 'data'),
    [Symbol.asyncDispose]: () => rm(scratch, { recursive: true, force: true, maxRetries: 3 }),
  };
}

export interface RestoredServer extends TemporaryServer, Pick<RelayLog, 'renames'> {
  readonly base: Base;
  /** The replayed statements that may have stored other values than they once did. */
  readonly dependent: readonly DependentStatement[];
}

export class ReplayError extends OperationError {
  /** MariaDB's own text can quote the values of a row, so this is what may be logged or stored. */
  readonly withoutValues: string;

  constructor(status: ServerRow, advice: string) {
    super(`the binary log could not be replayed: ${status['Last_SQL_Error']}${advice}`);
    this.withoutValues = `the binary log could not be replayed: MariaDB's error ${status['Last_SQL_Errno']}${advice}`;
  }
}

export interface AsideRequest<Result> {
  /** An older base backup is tried if one is damaged. */
  readonly routes: readonly Route[];
  readonly scratch: Scratch;
  /** The data is used afterwards, so the server has to shut down cleanly. */
  readonly isKept?: boolean;
  /** Gets the restored server. Its session writes nothing to the binary log. */
  readonly use: (server: RestoredServer) => Promise<Result>;
}

export async function restoreAside<Result>(
  archive: Archive,
  request: AsideRequest<Result>,
  work: Work,
): Promise<Result> {
  const { routes, scratch, isKept = false, use } = request;
  const { data } = scratch;
  const { route, unlinked } = await unpackFirstIntact(archive, routes, scratch, work);
  // The data has to reach the disk before the swap, and can do so during the replay.
  if (isKept) startTool(['sync', '--file-system', data], scratch, work.signal);
  const logs = await writeRelayLogs(archive, route, data, work).catch(async (error: unknown) => {
    await recordDamage(archive, error);
    throw error;
  });
  const { base } = route;
  const { database } = work.installation.settings;
  const account = `\`${RESTORE_USER}\`@localhost`;
  await writeFile(
    accountsFile(scratch),
    `SET sql_log_bin = 0;\nCREATE OR REPLACE USER ${account};\nGRANT ALL ON *.* TO ${account} WITH GRANT OPTION;\n`,
  );
  let events: readonly StoredEvent[] | undefined;
  // Some settings are read only at a start, so each log gets a run of its own.
  const replayFrom = async ([log, ...later]: readonly RelayLog[]): Promise<Result> => {
    if (log === undefined) throw new Error('there is no relay log');
    await rename(log.path, join(data, RELAY_LOG));
    await writeFile(join(data, 'relay.index'), `./${RELAY_LOG}\n`);
    const server = {
      ...serverOptions(scratch, log, base, database),
      isDisposable: !isKept && later.length === 0,
    };
    const outcome = await withTemporaryServer(server, scratch, work.signal, async (running) => {
      const { session } = running;
      await session.run('SET SESSION sql_log_bin = 0, enforce_storage_engine = NULL', TOLERATE_MEMORY_TABLES);
      if (events === undefined) await rebuildUnlinked(session, unlinked);
      events ??= await readEvents(session);
      await replay(session, log, work);
      if (later.length > 0) return undefined;
      await restoreEventStatuses(
        session,
        eventStatuses(
          events,
          logs.flatMap((one) => one.eventStatements),
        ),
      );
      const result = await use({
        ...running,
        base,
        dependent: logs.flatMap((one) => one.dependent),
        renames: logs.flatMap((one) => one.renames),
      });
      if (isKept) await session.run(`DROP USER ${account}`);
      return { result };
    });
    return outcome === undefined ? replayFrom(later) : outcome.result;
  };
  return replayFrom(logs);
}

function accountsFile({ scratch }: Scratch): string {
  return join(scratch, 'accounts.sql');
}

function serverOptions(
  scratch: Scratch,
  { settings }: RelayLog,
  { omitted = [] }: Base,
  database: string,
): Omit<TemporaryServerOptions, 'isDisposable'> {
  const { data } = scratch;
  const ignored = omitted
    .filter(({ cause }) => cause === 'directory')
    .map((one) => `--replicate-ignore-table=${one.database ?? database}.${one.table}`);
  return {
    data,
    options: replayOptions(data, settings),
    args: [...SERVER_ARGUMENTS, ...ignored, `--init-file=${accountsFile(scratch)}`],
    user: RESTORE_USER,
    queryTimeout: QUERY_TIMEOUT_MS,
  };
}

/** No member has this server id, so the applier skips nothing. The data is synced once, at the end. */
const SERVER_ARGUMENTS = [
  '--skip-grant-tables=OFF',
  '--server-id=4000000000',
  '--skip-slave-start',
  '--log-bin=binlog',
  '--relay-log=relay',
  '--replicate-wild-ignore-table=holdfast\\_heartbeat.%',
  // A replayed DATA DIRECTORY would name the live server's files.
  '--skip-symbolic-links',
  '--log-bin-trust-function-creators',
  '--max-allowed-packet=1G',
  '--innodb-buffer-pool-size=256M',
  '--innodb-flush-log-at-trx-commit=0',
  '--innodb-doublewrite=OFF',
  '--innodb-buffer-pool-load-at-startup=OFF',
];

async function unpackFirstIntact(
  archive: Archive,
  [route, ...older]: readonly Route[],
  scratch: Scratch,
  work: Work,
): Promise<{ readonly route: Route; readonly unlinked: readonly string[] }> {
  if (route === undefined)
    throw new UserError('that point cannot be restored from any base backup. See: holdfast backup list');
  try {
    return { route, unlinked: await unpackBase(archive, route.base, scratch, work) };
  } catch (error) {
    await recordDamage(archive, error);
    if (!(error instanceof DamagedArchive) || older.length === 0) throw error;
    work.warn(`${error.message}, so an older base backup is used`);
    return unpackFirstIntact(archive, older, scratch, work);
  }
}

/** Only the SQL thread is started, so no connection is ever made. */
async function replay(session: ServerSession, relay: RelayLog, work: Work): Promise<void> {
  await session.run(
    "SET GLOBAL gtid_slave_pos = ''",
    `CHANGE MASTER TO MASTER_HOST = 'none', MASTER_USE_GTID = no, MASTER_LOG_FILE = 'binlog.000001', MASTER_LOG_POS = 4,
     RELAY_LOG_FILE = '${RELAY_LOG}', RELAY_LOG_POS = 4`,
  );
  if (relay.last !== undefined) await applyRelayLog(session, relay, work);
  await session.run('RESET SLAVE ALL');
}

async function applyRelayLog(
  session: ServerSession,
  { last, bytes, dependent }: RelayLog,
  { progress, warn }: Work,
): Promise<void> {
  await session.run('START SLAVE SQL_THREAD');
  while ((await session.text(`MASTER_GTID_WAIT('${last}', ${WAIT_SECONDS})`)) !== '0') {
    const [status = {}] = await session.rows('SHOW SLAVE STATUS');
    if (await skipMissingCsvRows(session, status))
      warn('the tables with the CSV engine may lack the updates and deletes since the base backup');
    else if (status['Slave_SQL_Running'] !== 'Yes') throw new ReplayError(status, afterDependent(dependent));
    progress(`replaying the binary log: ${Math.floor((100 * Number(status['Relay_Log_Pos'])) / bytes)} %`);
  }
  await session.run('STOP SLAVE');
}

/**
 * Continues a replay that has stopped at a CSV table, whose rows MariaDB does not always find. It has that setting only for all
 * tables.
 */
async function skipMissingCsvRows(session: ServerSession, status: ServerRow): Promise<boolean> {
  if (Number(status['Last_SQL_Errno']) !== ROW_NOT_FOUND) return false;
  const tables = await session.rows(
    `SELECT CONCAT(' on table ', TABLE_SCHEMA, '.', TABLE_NAME, ';') AS words FROM information_schema.TABLES
     WHERE ENGINE = 'CSV' AND @@slave_exec_mode = 'STRICT'`,
  );
  if (!tables.some(({ words }) => String(status['Last_SQL_Error']).includes(String(words)))) return false;
  await session.run('STOP SLAVE', "SET GLOBAL slave_exec_mode = 'IDEMPOTENT'", 'START SLAVE SQL_THREAD');
  return true;
}

function afterDependent([first]: readonly DependentStatement[]): string {
  return first === undefined
    ? ''
    : `. The transaction ${first.gtid} gave the table ${printable(first.table)} other values than it once did, so restore to before that, or to after the next base backup`;
}

/** Removes what would make a member take the data for a replica's. */
export async function removeReplayFiles(data: string): Promise<void> {
  for (const name of await readdir(data))
    if (/^(relay[.-]|multi-master\.info$|master\.info$)/.test(name)) await rm(join(data, name));
}
