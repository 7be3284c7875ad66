/** Helpers for the `migrate` commands that work with DATABASE_URL and a folder, without an application. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OperationError, UserError } from '@holdfast/base';
import { separateUrls } from '@holdfast/mariadb';
import { isPermanentFailure, type ShadowSettings } from '@holdfast/migrator';
import { readMigrations, type MigrationSet } from '@holdfast/migrator/files';
import type { CommandContext } from '../command.ts';
import { print } from '../display/output.ts';

/** Kubernetes keeps the last 2,048 bytes of a container's output as its termination message. */
const mostBytes = 1_900;

/**
 * Returns DATABASE_URL.
 * @throws UserError when it is not set
 */
export function databaseUrl({ env }: CommandContext): string {
  const url = env['DATABASE_URL'] ?? '';
  if (url === '') throw new UserError('with a folder the database is named by the variable DATABASE_URL');
  return url;
}

/**
 * Returns the space-separated URLs in REPLICA_URLS: the replicas whose lag throttles a backfill.
 * @throws UserError
 */
export function replicaUrls({ env }: Pick<CommandContext, 'env'>): string[] {
  return separateUrls(env['REPLICA_URLS'] ?? '');
}

/**
 * Reads the migrations in a folder, and prints any notes about them to stderr.
 * @throws UserError
 */
export async function readSet(folder: string, context: CommandContext): Promise<MigrationSet> {
  const set = await readMigrations(folder);
  for (const note of set.notes) print(context, note, 'stderr');
  return set;
}

/** Says where shadow databases are created, and where their results are cached (under XDG_CACHE_HOME or ~/.cache). */
export function shadowSettings({ env }: CommandContext): ShadowSettings {
  const home = env['HOME'] ?? '';
  const caches = env['XDG_CACHE_HOME'] ?? (home === '' ? '' : join(home, '.cache'));
  return {
    temporary: tmpdir(),
    searchPath: env['PATH'] ?? '',
    ...(caches === '' ? {} : { cache: join(caches, 'holdfast', 'rehearsals') }),
  };
}

/** Runs `work` so that the exit code tells a Job whether to retry, and the message fits into a termination message. */
export async function endingClearly(context: CommandContext, work: () => Promise<number>): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (context.interrupted.aborted)
      throw new OperationError('interrupted by a signal; run it again to resume');
    if (isPermanentFailure(error)) throw new UserError(shortened(error.message), { cause: error });
    throw error;
  }
}

function shortened(text: string): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= mostBytes) return text;
  // A character that was cut in two is dropped.
  return `${bytes
    .subarray(0, mostBytes)
    .toString()
    .replace(/\uFFFD+$/, '')} ...`;
}
