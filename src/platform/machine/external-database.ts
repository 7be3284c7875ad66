/** Resolves the URLs of an external database. */
import { UserError } from '../../base/errors.ts';
import type { ExternalDatabase, ValueSource } from '../../app/model.ts';
import { separateUrls } from '../../database/connection-url.ts';
import { resolveSource, type Surroundings } from './environment.ts';

/**
 * Returns the URL, which contains a password.
 * @throws UserError when it is not available
 */
export function externalUrl({ url }: ExternalDatabase, around: Surroundings): Promise<string> {
  return resolve(url, 'database.url', around);
}

/**
 * Returns the URLs of the replicas that the file lists.
 * @throws UserError when they are unavailable or invalid
 */
export async function replicaUrlsOf(
  { replicas }: ExternalDatabase,
  around: Surroundings,
): Promise<readonly string[]> {
  return replicas === undefined ? [] : separateUrls(await resolve(replicas, 'database.replicas', around));
}

function resolve(source: ValueSource, where: string, around: Surroundings): Promise<string> {
  if (source.kind === 'generate' || source.kind === 'service')
    throw new UserError(`${where}: it is about your own server: take value, from, file or secret`);
  return resolveSource(source, where, around);
}
