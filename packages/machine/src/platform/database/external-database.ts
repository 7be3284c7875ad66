/** Resolves the URLs of an external database. */
import { UserError } from '@holdfast/base';
import { separateUrls } from '@holdfast/mariadb';
import type { AppDatabase, ExternalDatabase, ValueSource } from '@holdfast/spec';
import { resolveSource, type MachineContext } from '../instances/environment.ts';

/**
 * Returns the URL, which contains a password.
 * @throws UserError when it is not available
 */
export function externalUrl({ url, keyPrefix }: AppDatabase, context: MachineContext): Promise<string> {
  if (url === undefined) throw new Error('the database is not external');
  return resolve(url, `${keyPrefix || 'database.'}url`, context);
}

/**
 * Returns the URLs of the replicas that the file lists.
 * @throws UserError when they are unavailable or invalid
 */
export async function replicaUrlsOf(
  { replicas }: ExternalDatabase,
  context: MachineContext,
): Promise<readonly string[]> {
  return replicas === undefined ? [] : separateUrls(await resolve(replicas, 'database.replicas', context));
}

function resolve(source: ValueSource, where: string, context: MachineContext): Promise<string> {
  if (source.kind === 'generate' || source.kind === 'service')
    throw new UserError(`${where}: an external server needs one of value, from, file or secret`);
  return resolveSource(source, where, context);
}
