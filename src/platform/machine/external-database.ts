/** A server of the user's own, as the file names it. */
import { UserError } from '../../base/errors.ts';
import type { ExternalDatabase, ValueSource } from '../../app/model.ts';
import { separateUrls } from '../../database/connection-url.ts';
import { resolveSource, type Surroundings } from './environment.ts';

/** Its URL, which holds a password. @throws UserError when it can't be had */
export function externalUrl({ url }: ExternalDatabase, around: Surroundings): Promise<string> {
  return resolve(url, 'database.url', around);
}

/** The URLs of its replicas, as far as the file names any. @throws UserError when they can't be had or read */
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
