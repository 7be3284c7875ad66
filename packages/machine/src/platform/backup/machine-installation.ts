/** An application on this machine as backups see it. It needs only the state folder, and no controller. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { disappeared, type Installation } from '@holdfast/backup';
import { isBucket, RUN_ID, type BackupSettings } from '@holdfast/backup/options';
import { findVolume, LocalVolume, type BackedUpVolume, type Volumes } from '@holdfast/backup/volumes';
import {
  errorCode,
  OperationError,
  pollUntil,
  shortDigest,
  UserError,
  type Environment,
} from '@holdfast/base';
import { readIfThere, replaceFile, unlessMissing, writeFileSafely } from '@holdfast/base/files';
import { bootId } from '@holdfast/base/processes';
import { listed } from '@holdfast/base/text';
import { checkpointFolder, replaceAll } from '@holdfast/ledger/checkpoints';
import { connectionUrl } from '@holdfast/mariadb';
import { groupCertificate } from '@holdfast/mariadb-ha/accounts';
import { LocalServer, remoteServer, SINGLE_SERVER, type BackupServer } from '@holdfast/mariadb-ha/backup';
import { adminUser, migratorUser, type Account } from '@holdfast/mariadb/accounts';
import { ledgerFiles } from '../ledger/resolve-ledger.ts';
import { isAgentRecord } from '../database/member-processes.ts';
import { ownRunningProcesses } from '../processes/own-processes.ts';
import {
  DATABASE,
  DATABASE_PROXY,
  isDatabaseServer,
  type ProcessRecord,
} from '../processes/process-record.ts';
import { volumeFolder, type StateFolder } from '../state/state-folder.ts';
import { backupFiles, KEY_SEED } from './backup-files.ts';
import { isCommandRunning } from './one-off-commands.ts';
import { formerSeeds, readState } from './machine-state.ts';
import { requestStop } from './stopped-services.ts';
import { serverSocket } from '../database/sql-proxy-control.ts';

/** How long instances may take to drain and exit, in ms. */
const STOP = { interval: 100, timeout: 600_000 };

/** @param env has PATH and the store's credentials */
export function machineInstallation(
  state: StateFolder,
  settings: BackupSettings,
  env: Environment,
): Installation & Disposable {
  const files = backupFiles(state);
  const accounts = join(state.generated, 'database');
  const account = async (user: string): Promise<Account> => ({
    user,
    password: await readFile(join(accounts, user), 'utf8'),
  });
  const single = new LocalServer({
    id: DATABASE,
    folder: state.database,
    socketPath: serverSocket(state),
    searchPath: env['PATH'] ?? '',
    admin: () => account(adminUser),
    role: SINGLE_SERVER,
    recordFile: state.databaseRecord,
  });
  const running = async (): Promise<ProcessRecord[]> =>
    (await ownRunningProcesses(state)).map(({ record }) => record);
  // They keep their connections.
  const agents = new Map<string, BackupServer>();
  const serverOf = (record: ProcessRecord): BackupServer => {
    const { id, host, sessionPort: agentPort = 0 } = record;
    if (!isAgentRecord(record)) return single;
    const agent =
      agents.get(`${id} ${agentPort}`) ??
      remoteServer({ id, host, agentPort }, () => groupCertificate(accounts));
    agents.set(`${id} ${agentPort}`, agent);
    return agent;
  };
  return {
    settings,
    env,
    scratch: files.folder,
    socket: files.socket,
    isLocal: true,
    volumes: machineVolumes(state, settings.volumes),
    writer: () => writerOf(state),
    claim: {
      read: () => readIfThere(files.claim),
      write: (text) => writeFileSafely(files.claim, text),
      host: async () => ({ boot: bootId(), device: String((await stat(state.root)).dev) }),
    },
    promotion: {
      read: () => readIfThere(files.promotion),
      write: (text) => writeFileSafely(files.promotion, text),
      setCheckpoints: (notes) => replaceAll(checkpointFolder(ledgerFiles(state).checkpoints), notes),
    },
    seed: () => readIfThere(join(state.generated, KEY_SEED)),
    formerSeeds: () => formerSeeds(state),
    async withLocation(open) {
      const { to } = settings;
      if (!isBucket(to) && !existsSync(to) && (await readIfThere(files.location)) === to)
        throw disappeared(to);
      await open();
      await replaceFile(files.location, to);
    },
    servers: async () => (await running()).filter(({ id }) => isDatabaseServer(id)).map(serverOf),
    async migratorUrl() {
      const records = await running();
      const server =
        records.find(({ id }) => id === DATABASE_PROXY) ?? records.find(({ id }) => id === DATABASE);
      if (server === undefined) throw new UserError('the database does not run here; start it: holdfast up');
      const { host, port, primaryPort = port } = server;
      return connectionUrl({
        ...(await account(migratorUser)),
        host,
        port: primaryPort,
        database: settings.database,
      });
    },
    readState: () => readState(state),
    [Symbol.dispose]: () => single.close(),
  };
}

/** A copy of the state folder has the same file, but another inode. */
async function writerOf(state: StateFolder): Promise<string> {
  const { folder, writer } = backupFiles(state);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await writeFile(writer, randomUUID(), { flag: 'wx', flush: true }).catch((error: unknown) => {
    if (errorCode(error) !== 'EEXIST') throw error;
  });
  return shortDigest(`${await readFile(writer, 'utf8')} ${(await stat(state.root, { bigint: true })).ino}`);
}

/** The volumes of an application on this machine, as backups see them. */
function machineVolumes(state: StateFolder, volumes: readonly BackedUpVolume[] | undefined): Volumes {
  return {
    async list() {
      const names = (await readdir(state.volumes).catch(unlessMissing)) ?? [];
      return names.filter((name) => findVolume(volumes, name) !== undefined).toSorted();
    },
    async open(id, { purpose }) {
      const found = findVolume(volumes, id);
      if (found === undefined) throw new OperationError(`there is no volume ${id}`);
      const folder = volumeFolder(state, found.volume.name, found.ordinal);
      if (purpose === 'restore') await mkdir(folder, { recursive: true });
      return new LocalVolume(folder);
    },
    async stopServices(services, signal) {
      const release = (): Promise<void> => rm(backupFiles(state).stopped, { force: true });
      await requestStop(state, services);
      const isStopped = async (): Promise<boolean> =>
        !(services.includes(RUN_ID) && (await isCommandRunning(state))) &&
        (await ownRunningProcesses(state)).every(
          ({ record }) => !services.includes(record.service ?? record.id),
        );
      if (await pollUntil(isStopped, { ...STOP, signal })) return { [Symbol.asyncDispose]: release };
      await release();
      throw new OperationError(
        `${listed(services)} did not stop, and nothing was changed. See: holdfast status`,
      );
    },
  };
}
