/** Restores into a folder of its own, on a server without a network. Nothing of the live database is touched. */
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError, UserError } from '../../base/errors.ts';
import { identify } from '../../base/process-identity.ts';
import { readEvents, resetOriginators, writeStatus } from '../../database/events/event-sql.ts';
import type { ServerSession } from '../../database/server/server-session.ts';
import { withTemporaryServer, type TemporaryServer } from '../../database/server/temporary-server.ts';
import { startTool, type ToolEnvironment } from '../../database/server/tools.ts';
import { collationLine } from '../../database/server/upgrade-data.ts';
import { dataVersion } from '../../database/server/server-version.ts';
import { TOLERATE_MEMORY_TABLES } from '../../database/tables/memory-tables.ts';
import { DamagedArchive, type Archive } from '../archive/archive.ts';
import type { Route } from '../archive/history.ts';
import { recordDamage } from '../archive/holes.ts';
import { eventStatuses } from './event-status.ts';
import { RELAY_LOG, writeRelayLog, type RelayLog } from './relay-log.ts';
import { unpackBase } from './unpack-base.ts';
import type { Work } from './work.ts';

export const RESTORE_USER = 'holdfast-restore';
/** CHECK TABLE on a large table takes long, in ms. */
const QUERY_TIMEOUT_MS = 24 * 3_600_000;
const WAIT_SECONDS = 0.5;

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
    searchPath: env['PATH'] ?? '',
    data: join(scratch, 'data'),
    [Symbol.asyncDispose]: () => rm(scratch, { recursive: true, force: true, maxRetries: 3 }),
  };
}

export interface AsideRequest<Result> {
  /** An older base backup is tried if one is damaged. */
  readonly routes: readonly Route[];
  readonly scratch: Scratch;
  /** The data is used afterwards, so the server has to shut down cleanly. */
  readonly isKept?: boolean;
  /** Gets the restored server. Its session writes nothing to the binary log. */
  readonly use: (server: TemporaryServer) => Promise<Result>;
}

export async function restoreAside<Result>(
  archive: Archive,
  request: AsideRequest<Result>,
  work: Work,
): Promise<Result> {
  const { routes, scratch, isKept = false, use } = request;
  const { data } = scratch;
  const { legs } = await unpackFirstIntact(archive, routes, scratch, work);
  // The data has to reach the disk before the swap, and can do so during the replay.
  if (isKept) startTool(['sync', '--file-system', data], scratch, work.signal);
  const relay = await writeRelayLog(archive, legs, data, work).catch(async (error: unknown) => {
    await recordDamage(archive, error);
    throw error;
  });
  const [accounts, options] = [
    join(scratch.scratch, 'accounts.sql'),
    collationLine(data, dataVersion(data) ?? '0.0'),
  ];
  const account = `\`${RESTORE_USER}\`@localhost`;
  await writeFile(
    accounts,
    `SET sql_log_bin = 0;\nCREATE OR REPLACE USER ${account};\nGRANT ALL ON *.* TO ${account} WITH GRANT OPTION;\n`,
  );
  const args = [...SERVER_ARGUMENTS, `--init-file=${accounts}`];
  const server = {
    data,
    options,
    args,
    user: RESTORE_USER,
    isDisposable: !isKept,
    queryTimeout: QUERY_TIMEOUT_MS,
  };
  return withTemporaryServer(server, scratch, work.signal, async (running) => {
    const { session } = running;
    await session.run('SET SESSION sql_log_bin = 0', TOLERATE_MEMORY_TABLES);
    await replay(session, relay, work);
    const result = await use(running);
    if (isKept) await session.run(`DROP USER ${account}`);
    return result;
  });
}

/** No member has this server id, so the applier skips nothing. The data is synced once, at the end. */
const SERVER_ARGUMENTS = [
  '--skip-grant-tables=OFF',
  '--server-id=4000000000',
  '--skip-slave-start',
  '--log-bin=binlog',
  '--relay-log=relay',
  '--replicate-wild-ignore-table=holdfast\\_heartbeat.%',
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
): Promise<Route> {
  if (route === undefined) throw new UserError('no base backup leads there. See: holdfast backup list');
  try {
    await unpackBase(archive, route.base, scratch, work);
    return route;
  } catch (error) {
    await recordDamage(archive, error);
    if (!(error instanceof DamagedArchive) || older.length === 0) throw error;
    work.warn(`${error.message}, so an older base backup is used`);
    return unpackFirstIntact(archive, older, scratch, work);
  }
}

/** Only the SQL thread is started, so no connection is ever made. */
async function replay(
  session: ServerSession,
  relay: RelayLog,
  { installation, progress }: Work,
): Promise<void> {
  const { database } = installation.settings;
  const events = await readEvents(session, database);
  await session.run(
    "SET GLOBAL gtid_slave_pos = ''",
    `CHANGE MASTER TO MASTER_HOST = 'none', MASTER_USE_GTID = no, MASTER_LOG_FILE = 'binlog.000001', MASTER_LOG_POS = 4,
     RELAY_LOG_FILE = '${RELAY_LOG}', RELAY_LOG_POS = 4`,
  );
  if (relay.last !== undefined) await applyRelayLog(session, relay, progress);
  await session.run('RESET SLAVE ALL');
  const statuses = eventStatuses(events, relay.eventStatements);
  for (const event of await readEvents(session, database)) {
    const status = event.isOver ? 'DISABLED' : statuses.get(event.name.toLowerCase());
    if (event.status === 'SLAVESIDE_DISABLED' && status !== undefined)
      await writeStatus(session, database, { ...event, status });
  }
  await resetOriginators(session, database);
}

async function applyRelayLog(
  session: ServerSession,
  { last, bytes }: RelayLog,
  progress: Work['progress'],
): Promise<void> {
  await session.run('START SLAVE SQL_THREAD');
  while ((await session.text(`MASTER_GTID_WAIT('${last}', ${WAIT_SECONDS})`)) !== '0') {
    const [status = {}] = await session.rows('SHOW SLAVE STATUS');
    if (status['Slave_SQL_Running'] !== 'Yes')
      throw new OperationError(`the binary log could not be replayed: ${status['Last_SQL_Error']}`);
    progress(`replaying the binary log: ${Math.floor((100 * Number(status['Relay_Log_Pos'])) / bytes)} %`);
  }
  await session.run('STOP SLAVE');
}

/** Removes what would make a member take the data for a replica's. */
export async function removeReplayFiles(data: string): Promise<void> {
  for (const name of await readdir(data))
    if (/^(relay[.-]|multi-master\.info$|master\.info$)/.test(name)) await rm(join(data, name));
}
