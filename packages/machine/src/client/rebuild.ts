/** Restores a whole installation into a state folder, whichever parts of it are left. */
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { compactTime, identityOf, type ApplicationState } from '@holdfast/backup';
import {
  cloudVariables,
  credentialKeys,
  KEY_SEED_BYTES,
  settingsAt,
  type BackupSettings,
} from '@holdfast/backup/options';
import { defined, messageOf, UserError } from '@holdfast/base';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { shellWord } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import {
  isKept,
  isKeyAtHand,
  keepCredentials,
  lackOfCredentials,
  lackOfKey,
  noBackup,
  refuseLacks,
  requireKeepable,
  setMissingSecrets,
  type Lack,
  type Rebuild,
  type RebuildRequest,
  type ShowProgress,
} from '@holdfast/client/backup';
import { volumeSettings } from '@holdfast/engine/platform';
import { serverPaths } from '@holdfast/mariadb-ha/server';
import { isDataLost } from '@holdfast/mariadb-ha/status';
import { locateApp, type App } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { backupFiles, KEY_SEED } from '../platform/backup/backup-files.ts';
import { hasData } from '../platform/backup/database-traces.ts';
import { keyFiles, noteKeyExported } from '../platform/backup/key-files.ts';
import { formerSeeds } from '../platform/backup/machine-state.ts';
import {
  absoluteLocation,
  isOriginalsArchive,
  machineSettings,
  storeVariables,
} from '../platform/backup/resolve-backup.ts';
import { readCommandEnd, writeCommandEnd } from '../platform/database/command-end.ts';
import { ledgerFiles } from '../platform/ledger/resolve-ledger.ts';
import { refuseOrphans } from '../platform/processes/orphans.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { holderOf } from '../platform/state/lock-holder.ts';
import { generatedSecret } from '../platform/state/secret-store.ts';
import { controlSocket, stateFolder, type StateFolder } from '../platform/state/state-folder.ts';
import type { AppFolder } from './app-folder.ts';
import { inProcess, type LocalBackup } from './backup.ts';
import { controlClient, unlessGone } from './control-client.ts';
import { lacksOfCopy } from './copy-needs.ts';
import { lockMachine } from './locked-machine.ts';
import { secretsIn } from './secrets.ts';
import { stopOnMachine } from './stop.ts';
import { openStateFolder } from '../platform/state/open-state-folder.ts';
import { endInitialDataHold } from '../platform/database/initial-data-hold.ts';

interface Destination extends AppFolder {
  readonly isRunning: boolean;
  /** The restore makes a staging copy. That gets none of the user's secrets, and the original's signing key only if the user asks for it. */
  readonly isCopy: boolean;
  /** The restored installation continues writing to the same archive. */
  readonly continues: boolean;
}

/** Returns undefined if the request is for the database of a running application. */
export async function machineRebuild(target: Target, request: RebuildRequest): Promise<Rebuild | undefined> {
  const { from, into, secrets } = request;
  await bringFile(target, request);
  const { app, folder } = await loadApp(target.app, target.cwd);
  requireKeepable(app, request.keep);
  const own = { folder, state: stateFolder(folder) };
  if ((from ?? into ?? secrets) === undefined && (await runsWithData(own.state))) return undefined;
  if (into !== undefined)
    refuseLacks([
      ...(await lacksOfCopy(into, target.cwd, app)),
      ...(await lacksOfSource(app, own, target, request)),
    ]);
  const place = into === undefined ? own : await stagingFolder(resolve(target.cwd, into), app, folder);
  await refuseOrphans(place.state);
  const backup = await sourceOf(app, own, target, request);
  const location = backup.settings.to;
  const isCopy = into !== undefined || (await isOriginalsArchive(own.state, location));
  const continues = !isCopy && machineSettings(app, own)?.to === location;
  const destination = { ...place, isRunning: await runs(place.state), isCopy, continues };
  const source = {
    from: location,
    identities: [...request.identities, ...(await keysOf(own))],
    isReadOnly: !continues,
  };
  const access = {
    app,
    source,
    run: inProcess({ ...backup, state: place.state }, target),
    secrets: secretsIn(place.state),
  };
  return { ...access, ...changesOf(destination, access, request, target) };
}

function changesOf(
  destination: Destination,
  { app, source, run, secrets }: Pick<Rebuild, 'app' | 'source' | 'run' | 'secrets'>,
  request: RebuildRequest,
  target: Target,
): Pick<Rebuild, 'effect' | 'restore' | 'restoreSecrets' | 'adoptSecrets'> {
  const { folder, state, isRunning, isCopy, continues } = destination;
  const aside = join(state.root, `before-restore-${compactTime(Date.now())}`);
  const lock = async (progress: ShowProgress): Promise<AsyncDisposable> => {
    const setup = { folder, state, shell: target.env };
    let machine = isRunning ? undefined : await lockMachine(setup);
    // A controller that is just starting, such as that of a killed restore, has the lock before it has any process.
    if (machine === undefined && request.into === undefined) {
      refuseSecondRestore(state);
      progress('stopping the application');
      await stopOnMachine(target);
      machine = await lockMachine(setup);
    }
    if (machine === undefined) throw stillRunning(state);
    return { [Symbol.asyncDispose]: () => machine.release() };
  };
  const writeSecrets = async (saved: ApplicationState | null): Promise<void> => {
    if (isCopy) return saved === null ? undefined : separateKeys(state, saved, request.keep);
    await writeGenerated(state, saved?.generated ?? {});
    await keepCredentials(secrets, app, target);
    await setMissingSecrets(secrets, saved?.secrets);
    if (saved?.ledgerKey !== undefined) await writeSecret(ledgerFiles(state).seed, saved.ledgerKey);
  };
  return {
    effect: effectOf(isRunning, request.secrets !== true && hasData(state) ? aside : undefined),
    async restoreSecrets(saved, progress) {
      await using _ = await lock(progress);
      if (continues) await writeKey(state, saved, request.identities);
      // The logs need new origins under another signing key.
      if (!isCopy && (await changesLedgerKey(state, saved)))
        await moveAside([ledgerFiles(state).checkpoints], aside);
      await writeSecrets(saved);
    },
    async adoptSecrets(saved) {
      await openStateFolder(state);
      await writeKey(state, saved, request.identities);
      await writeSecrets(saved);
      // A restart makes the controller read the secrets again, and a replica has no instance that it would affect.
      for (const { name } of isRunning ? app.services.slice(0, 1) : [])
        await controlClient(controlSocket(state)).restart(name).catch(unlessGone);
    },
    async restore(planned, saved, progress) {
      await using _ = await lock(progress);
      const data = join(backupFiles(state).folder, 'restored');
      await rm(data, { recursive: true, force: true });
      if (continues) await writeKey(state, saved, request.identities);
      const restored = await run('restore', { ...planned, into: data }, progress);
      if (isCopy) await writeFileSafely(backupFiles(state).original, source.from ?? '');
      // The data goes first and the record last, so that no server starts on what a killed restore has left.
      await moveAside([state.database, state.databaseMembers], aside);
      await writeSecrets(saved);
      if (!isCopy && saved !== null) await writeSettings(state, saved);
      await moveAside([ledgerFiles(state).checkpoints, state.databaseLease, state.databaseRecord], aside);
      await mkdir(state.database, { recursive: true, mode: 0o700 });
      await endInitialDataHold(state);
      await rename(data, serverPaths(state.database).data);
      return restored;
    },
  };
}

function refuseSecondRestore(state: StateFolder): void {
  const holder = existsSync(state.lock) ? holderOf(state.lock) : undefined;
  if (holder?.command.includes('restore') === true)
    throw new UserError(`another restore is running here (pid ${holder.pid}). Wait until it has ended`);
}

async function runs(state: StateFolder): Promise<boolean> {
  return (await ownRunningProcesses(state)).length > 0;
}

/** A database that has failed has no primary into which restored data could be swapped. */
async function runsWithData(state: StateFolder): Promise<boolean> {
  if (!(await runs(state))) return false;
  const { database } = (await controlClient(controlSocket(state)).status().catch(unlessGone)) ?? {};
  return database?.state !== 'failed' && !isDataLost(database?.problem);
}

/** @param aside where the present data goes, if there is any */
function effectOf(isRunning: boolean, aside: string | undefined): string | undefined {
  const sentences = [
    ...(isRunning ? ['The application is stopped, and started again afterwards.'] : []),
    ...(aside === undefined ? [] : [`The database that is here now is moved to ${aside}.`]),
  ];
  return sentences.length === 0 ? undefined : sentences.join(' ');
}

/** Returns the installation's own keys, if it has any. */
async function keysOf({ state }: AppFolder): Promise<string[]> {
  const seeds = [await readIfThere(keyFiles(state).seed), ...(await formerSeeds(state))];
  return seeds.filter((seed) => seed !== undefined).map(identityOf);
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
  const file = (await run('state', { source: { from: settings.to, identities }, named: identities }))?.file;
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
  const copy = await loadApp(folder, '/');
  if (copy.folder === original)
    throw new UserError(`--into needs another folder than that of ${app.name} itself`);
  const state = stateFolder(copy.folder);
  if (await runs(state)) throw stillRunning(state);
  return { folder: copy.folder, state };
}

function stillRunning({ root }: StateFolder): UserError {
  return new UserError(
    `the application runs in ${dirname(root)}, and this restore replaces its secrets too. Stop it first: holdfast down`,
  );
}

async function lacksOfSource(
  app: App,
  own: AppFolder,
  target: Target,
  request: RebuildRequest,
): Promise<(Lack | undefined)[]> {
  // Another archive may be in another store, and need no key.
  if (request.from !== undefined) return [];
  const isInShell = credentialKeys(app.backup?.to).every((key) => Boolean(target.env[key]));
  const flags = target.app === undefined ? '' : ` --app ${shellWord(target.app)}`;
  return [
    isInShell ? undefined : await lackOfCredentials(app, secretsIn(own.state), flags),
    lackOfKey(app, [...request.identities, ...(await keysOf(own))]),
  ];
}

/** The store's credentials were a secret in the lost state folder, so they are taken from the shell's variables instead. */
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
    ...(configured && settingsAt(configured, to)),
    to,
    ...defined({ endpoint, region }),
  };
  const env = await storeVariables(app, settings, { ...own, shell: target.env }).catch((error: unknown) => {
    if (credentialKeys(to).some((key) => target.env[key] === undefined))
      throw new UserError(`${messageOf(error)}, or export ${credentialKeys(to).join(' and ')} in this shell`);
    return Object.fromEntries(cloudVariables(to).map((name) => [name, target.env[name]]));
  });
  return { settings, env };
}

/** Gives the installation the key with which it continues the archive. Its present key is saved before that. */
async function writeKey(
  state: StateFolder,
  saved: ApplicationState | null,
  named: readonly string[],
): Promise<void> {
  if (saved === null) {
    await generatedSecret(state, KEY_SEED, KEY_SEED_BYTES);
    return;
  }
  const { seed, former } = keyFiles(state);
  await writeSecret(former, (saved.formerKeys ?? []).join('\n'));
  await writeSecret(seed, saved.key);
  if (isKeyAtHand(saved, named)) await noteKeyExported(state);
}

async function changesLedgerKey(state: StateFolder, { ledgerKey }: ApplicationState): Promise<boolean> {
  return ledgerKey !== undefined && ledgerKey !== (await readIfThere(ledgerFiles(state).seed));
}

/** An empty folder is only removed, so that a new machine gets nothing that it would have to clean up. */
async function moveAside(paths: readonly string[], aside: string): Promise<void> {
  for (const path of paths) {
    await rmdir(path).catch(() => undefined);
    if (!existsSync(path)) continue;
    await mkdir(aside, { recursive: true, mode: 0o700 });
    await rename(path, join(aside, basename(path)));
  }
}

async function writeGenerated(state: StateFolder, generated: ApplicationState['generated']): Promise<void> {
  for (const [key, value] of Object.entries(generated))
    if (/^[a-z0-9-]+\.\w+$/.test(key)) await writeSecret(join(state.generated, key.replace('.', '/')), value);
}

/** A folder that was copied with its state, or by an earlier release, has keys of the original. Those are generated again. */
async function separateKeys(
  state: StateFolder,
  saved: ApplicationState,
  keep: readonly string[] | undefined,
): Promise<void> {
  const { generated, ledgerKey, key, formerKeys = [] } = saved;
  const originals = new Set([...Object.values(generated), ledgerKey ?? key, key, ...formerKeys]);
  const ofLedger = dirname(ledgerFiles(state).seed);
  if (originals.has((await readIfThere(ledgerFiles(state).seed)) ?? ''))
    await rm(ofLedger, { recursive: true });
  const files = Object.keys(generated).map((name) => join(state.generated, name.replace('.', '/')));
  for (const file of [...files.filter((one) => one.startsWith(`${state.generated}/`)), keyFiles(state).seed])
    if (originals.has((await readIfThere(file)) ?? '')) await rm(file);
  if (!existsSync(keyFiles(state).seed)) await rm(keyFiles(state).former, { force: true });
  await writeGenerated(
    state,
    Object.fromEntries(Object.entries(generated).filter(([name]) => isKept(name, keep))),
  );
}

async function writeSettings(state: StateFolder, { settings, migrated }: ApplicationState): Promise<void> {
  if (settings !== undefined) await writeFileSafely(state.settings, settings);
  if (migrated !== undefined && 'sequence' in migrated && (await readCommandEnd(state)) === undefined)
    await writeCommandEnd(state, migrated.sequence);
}

async function writeSecret(file: string, value: string): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await writeFileSafely(file, value);
}
