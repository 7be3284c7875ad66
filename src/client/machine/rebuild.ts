/** Restores a whole installation into a state folder whose application is not running. */
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { loadApp } from '../../app/load.ts';
import { locateApp } from '../../app/locate.ts';
import type { App } from '../../app/model.ts';
import type { ApplicationState } from '../../backup/archive/application-state.ts';
import { compactTime } from '../../backup/archive/format.ts';
import { identityOf } from '../../backup/archive/keys.ts';
import {
  CLOUD_VARIABLES,
  CREDENTIAL_KEYS,
  KEY_SEED_BYTES,
  volumeSettings,
  type BackupSettings,
} from '../../backup/settings.ts';
import { defined } from '../../base/defined.ts';
import { UserError } from '../../base/errors.ts';
import { readIfThere, writeFileSafely } from '../../base/files.ts';
import { serverPaths } from '../../database/server/server-config.ts';
import { backupFiles, KEY_SEED } from '../../platform/machine/backup/backup-files.ts';
import {
  absoluteLocation,
  isOriginalsArchive,
  machineSettings,
  storeVariables,
} from '../../platform/machine/backup/resolve-backup.ts';
import { ledgerFiles } from '../../platform/machine/ledger/resolve-ledger.ts';
import { refuseOrphans } from '../../platform/machine/processes/orphans.ts';
import { ownRunningProcesses } from '../../platform/machine/processes/own-processes.ts';
import { generatedSecret } from '../../platform/machine/state/secret-store.ts';
import { stateFolder, type StateFolder } from '../../platform/machine/state/state-folder.ts';
import type { Target } from '../app-client.ts';
import { noBackup, type Rebuild, type RebuildRequest } from '../backup/backup-access.ts';
import type { AppFolder } from './app-folder.ts';
import { inProcess, type LocalBackup } from './backup.ts';
import { lockMachine } from './locked-machine.ts';

/** Returns undefined if the request is for the database of a running application. */
export async function machineRebuild(target: Target, request: RebuildRequest): Promise<Rebuild | undefined> {
  const { from, into } = request;
  await bringFile(target, request);
  const { app, folder } = await loadApp(target.app, target.cwd);
  const own = { folder, state: stateFolder(folder) };
  if ((from ?? into) === undefined && (await ownRunningProcesses(own.state)).length > 0) return undefined;
  const destination = into === undefined ? own : await stagingFolder(resolve(target.cwd, into), app, folder);
  await requireStopped(destination.state);
  const backup = await sourceOf(app, own, target, request);
  const location = backup.settings.to;
  // Only an installation that continues the archive may write to it.
  const isCopy = into !== undefined || (await isOriginalsArchive(own.state, location));
  const continues = !isCopy && machineSettings(app, own)?.to === location;
  const ownKey = await keyOf(own);
  const source = { from: location, identities: [...request.identities, ...ownKey], isReadOnly: !continues };
  const { state } = destination;
  const run = inProcess({ ...backup, state }, target);
  const aside = join(state.root, `before-restore-${compactTime(Date.now())}`);
  const hasData = existsSync(serverPaths(state.database).data) || existsSync(state.databaseLease);
  return {
    app,
    run,
    source,
    effect: hasData ? `The database that is here now is moved to ${aside}.` : undefined,
    async restore(planned, saved, progress) {
      const machine = await lockMachine({ ...destination, shell: target.env });
      if (machine === undefined) throw stillRunning(state);
      await using _ = { [Symbol.asyncDispose]: () => machine.release() };
      const data = join(backupFiles(state).folder, 'restored');
      await rm(data, { recursive: true, force: true });
      if (continues) await keepAccess(app, state, saved, backup);
      const restored = await run(
        'restore',
        { ...planned, source, into: data, holdsMigrations: app.migrations !== undefined },
        progress,
      );
      if (hasData) await moveAside(state, aside);
      if (saved !== null) await writeState(state, saved, isCopy);
      if (isCopy) await writeFileSafely(backupFiles(state).original, location);
      await mkdir(state.database, { recursive: true, mode: 0o700 });
      await rename(data, serverPaths(state.database).data);
      return restored;
    },
  };
}

/** Returns the installation's own key, if it has one. */
async function keyOf({ state }: AppFolder): Promise<string[]> {
  const seed = await readIfThere(join(state.generated, KEY_SEED));
  return seed === undefined ? [] : [identityOf(seed)];
}

/** Writes the archive's holdfast.yaml into a folder that has none. */
async function bringFile(
  target: Target,
  { from, into, identities, endpoint, region }: RebuildRequest,
): Promise<void> {
  if (from === undefined || into !== undefined) return;
  const missing = await locateApp(target.app, target.cwd).then(
    () => undefined,
    (error: unknown) => error,
  );
  if (!(missing instanceof UserError) || target.app !== undefined) return;
  const settings = { ...UNKNOWN, to: absoluteLocation(from, target.cwd), endpoint, region };
  const run = inProcess({ state: stateFolder(target.cwd), settings, env: target.env }, target);
  const file = (await run('state', { source: { from: settings.to, identities } }))?.file;
  if (file === undefined)
    throw new UserError(
      "there is no holdfast.yaml here. Run this in the application's folder, or add --key FILE to get the one in the backup",
    );
  await writeFile(join(target.cwd, 'holdfast.yaml'), file, { flag: 'wx' });
  target.notify(
    "holdfast.yaml was written from the backup. The services' code and the migration files are not in it.",
  );
}

/** The settings that only matter for writing an archive. */
const UNKNOWN = { app: '', database: '', keep: Infinity, schedule: '', encrypt: [] } as const satisfies Omit<
  BackupSettings,
  'to'
>;

async function stagingFolder(folder: string, app: App, original: string): Promise<AppFolder> {
  const copy = await loadApp(folder, '/').catch((cause: unknown) => {
    throw new UserError(
      `--into needs a copy of the application's files, without .holdfast, such as: git worktree add ${folder}`,
      { cause },
    );
  });
  if (copy.folder === original)
    throw new UserError(`--into needs another folder than that of ${app.name} itself`);
  return { folder: copy.folder, state: stateFolder(copy.folder) };
}

async function requireStopped(state: StateFolder): Promise<void> {
  await refuseOrphans(state);
  if ((await ownRunningProcesses(state)).length > 0) throw stillRunning(state);
}

function stillRunning({ root }: StateFolder): UserError {
  return new UserError(
    `the application runs in ${dirname(root)}, and this restore replaces its secrets too. Stop it first: holdfast down`,
  );
}

/** A state folder that was lost had the secret with the credentials, so the shell's stand in for it. */
async function sourceOf(
  app: App,
  own: AppFolder,
  target: Target,
  { from, endpoint, region }: RebuildRequest,
): Promise<Omit<LocalBackup, 'state'>> {
  const { database } = app;
  const configured = machineSettings(app, own);
  const to = from === undefined ? configured?.to : absoluteLocation(from, target.cwd);
  if (to === undefined) throw noBackup();
  if (database === undefined || database.topology === 'external')
    throw new UserError('a backup can only be restored into a database that Holdfast manages');
  const settings = {
    ...UNKNOWN,
    app: app.name,
    database: database.name,
    ...volumeSettings(app),
    ...configured,
    to,
    ...defined({ endpoint, region }),
  };
  const env = await storeVariables(app, settings, { ...own, shell: target.env }).catch((error: unknown) => {
    if (CREDENTIAL_KEYS.some((key) => target.env[key] === undefined)) throw error;
    return Object.fromEntries(CLOUD_VARIABLES.map((name) => [name, target.env[name]]));
  });
  return { settings, env };
}

/** Gives the installation the key and the credentials with which it continues the archive. */
async function keepAccess(
  { backup }: App,
  state: StateFolder,
  saved: ApplicationState | null,
  { env }: Pick<LocalBackup, 'env'>,
): Promise<void> {
  if (saved === null) await generatedSecret(state, KEY_SEED, KEY_SEED_BYTES);
  else await writeSecret(join(state.generated, KEY_SEED), saved.key);
  if (backup?.secret !== undefined)
    for (const key of CREDENTIAL_KEYS) {
      const file = join(state.secrets, backup.secret, key);
      if (!existsSync(file)) await writeSecret(file, env[key] ?? '');
    }
}

async function moveAside(state: StateFolder, aside: string): Promise<void> {
  await mkdir(aside, { mode: 0o700 });
  for (const path of [
    ledgerFiles(state).checkpoints,
    state.databaseRecord,
    state.databaseLease,
    state.databaseMembers,
    state.database,
  ])
    if (existsSync(path)) await rename(path, join(aside, basename(path)));
}

/** A staging copy gets no key with which it could sign for the original. */
async function writeState(
  state: StateFolder,
  { generated, ledgerKey, settings }: ApplicationState,
  isCopy: boolean,
): Promise<void> {
  for (const [key, value] of Object.entries(generated))
    if (/^[a-z0-9-]+\.\w+$/.test(key)) await writeSecret(join(state.generated, key.replace('.', '/')), value);
  if (isCopy) return;
  if (ledgerKey !== undefined) await writeSecret(ledgerFiles(state).seed, ledgerKey);
  if (settings !== undefined) await writeFileSafely(state.settings, settings);
}

async function writeSecret(file: string, value: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeFileSafely(file, value);
}
