/** Finds what pushing to a registry, or copying its login into a cluster, would give away. Pure. */
import { listed } from '@holdfast/base/text';
import type { ImageName } from './image-store.ts';
import { TOKEN_USER, type Login } from './registry-login.ts';
import type { Registry } from './registry.ts';

/**
 * Returns whether a login stands for the user's own identity in a cloud, whose nodes pull with theirs. A key or a password that was
 * made for the registry does not.
 */
export function isCloudToken(host: string, { username }: Login): boolean {
  if (/(^|\.)(gcr\.io|pkg\.dev)$/.test(host)) return !username.startsWith('_json_key');
  if (/\.azurecr\.(io|cn|us)$/.test(host)) return username === TOKEN_USER;
  return /\.(amazonaws\.com(\.cn)?|on\.aws|ecr\.aws)$/.test(host) && username === 'AWS';
}

/**
 * Returns why a push needs the user's consent, if it does. A registry's API does not tell a private repository from a missing one,
 * so consent is asked for each that the App does not use yet.
 * @param live the App's spec, if it exists, or `unknown` for a command that reads no App and therefore asks each time
 */
export function publicationRefusal(
  registry: Registry | undefined,
  images: readonly ImageName[],
  live: unknown,
): string | undefined {
  if (registry === undefined) return undefined;
  const used = JSON.stringify(live ?? {});
  const repositories = images
    .map(({ name }) => `${registry.prefix}/${name}`)
    .filter((one) => !used.includes(`"${one}@`));
  if (repositories.length === 0) return undefined;
  const names = listed(repositories);
  if (/^(public\.ecr\.aws|ttl\.sh)$/.test(registry.host))
    return `everything in ${registry.host} is public, so anyone could read the code in ${names}. To push it all the same, add --allow-public`;
  return /(^|\.)docker\.io$/.test(registry.host)
    ? `Docker Hub creates a missing repository as public, so anyone could read the code. Create ${names} as private, unless you want that, and then add --allow-public${live === 'unknown' ? '' : ' once'}`
    : undefined;
}
