/** Resolves an application's backups on a machine: their location, their key and the credentials of their store. */
import { resolve } from 'node:path';
import {
  cloudVariables,
  CONNECTION_VARIABLES,
  credentialKeys,
  isBucket,
  KEY_SEED_BYTES,
  type BackupSettings,
} from '@holdfast/backup/options';
import { emptyStartRefusal } from '@holdfast/backup/status';
import { OperationError, UserError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { requireProgram } from '@holdfast/base/processes';
import { backupSettings } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import type { MachineContext } from '../instances/environment.ts';
import { generatedSecret, userSecret } from '../state/secret-store.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { backupFiles, KEY_SEED } from './backup-files.ts';
import { hasHadData } from './database-traces.ts';

export interface ResolvedBackup {
  readonly settings: BackupSettings;
  /** The variables with which the store is reached. They contain secrets. */
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Returns undefined without backups, and for a staging copy whose file still names the original's archive.
 * @throws UserError when the machine lacks something
 */
export async function resolveBackup(app: App, context: MachineContext): Promise<ResolvedBackup | undefined> {
  const settings = machineSettings(app, context);
  if (settings === undefined || (await isOriginalsArchive(context.state, settings.to))) return undefined;
  for (const program of ['mariadb-backup', 'zstd'] as const)
    requireProgram(program, context.shell['PATH'] ?? '');
  await generatedSecret(context.state, KEY_SEED, KEY_SEED_BYTES);
  return { settings, env: await storeVariables(app, settings, context) };
}

/** Keeps a database that has never had data from starting beside a backup. Any other never waits for its store. */
export async function refuseEmptyStart(
  backup: ResolvedBackup | undefined,
  state: StateFolder,
): Promise<void> {
  if (backup === undefined || backup.settings.site !== undefined || hasHadData(state)) return;
  const { settings, env } = backup;
  const finding = await (await import('../../lazy/inspect-archive.ts')).inspectArchive(settings, env);
  const refusal = emptyStartRefusal(settings.to, finding);
  if (refusal !== undefined) throw new (finding.state === 'unknown' ? OperationError : UserError)(refusal);
}

/** Returns whether this is a staging copy that was restored from that location. */
export async function isOriginalsArchive(state: StateFolder, location: string): Promise<boolean> {
  return (await readIfThere(backupFiles(state).original)) === location;
}

export function machineSettings(
  app: App,
  { folder, state }: Pick<MachineContext, 'folder' | 'state'>,
): BackupSettings | undefined {
  const settings = backupSettings(app);
  if (settings === undefined) return undefined;
  const to = absoluteLocation(settings.to, folder);
  if (to === folder || `${to}/`.startsWith(`${state.root}/`))
    throw new UserError(
      `backup.to: ${to} has the data that it should protect. Choose a folder of its own, best on another disk`,
    );
  return { ...settings, to };
}

export function absoluteLocation(location: string, folder: string): string {
  return isBucket(location) ? location.replace(/\/$/, '') : resolve(folder, location);
}

export async function storeVariables(
  { backup }: App,
  { to }: BackupSettings,
  { state, shell }: MachineContext,
): Promise<ResolvedBackup['env']> {
  if (!isBucket(to)) return {};
  const secret = backup?.secret;
  const names = secret === undefined ? cloudVariables(to) : CONNECTION_VARIABLES;
  const passed = names.flatMap((name) => (shell[name] === undefined ? [] : [[name, shell[name]] as const]));
  const own =
    secret === undefined
      ? []
      : await Promise.all(
          credentialKeys(to).map(async (key) => [key, await userSecret(state, secret, key)] as const),
        );
  return Object.fromEntries([...passed, ...own]);
}
