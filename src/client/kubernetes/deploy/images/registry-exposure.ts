/** Finds what pushing to a registry, or copying its login into a cluster, would give away. Pure. */
import { listed } from '../../../../base/format.ts';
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

/** A registry's API does not tell a private repository from a missing one, so each push gets the warning. */
export function publicationWarning(
  registry: Registry | undefined,
  images: readonly ImageName[],
): string | undefined {
  if (registry === undefined || images.length === 0) return undefined;
  const names = listed(images.map(({ name }) => `${registry.prefix}/${name}`));
  if (/^(public\.ecr\.aws|ttl\.sh)$/.test(registry.host))
    return `warning: everything in ${registry.host} is public, so anyone can read the code in ${names}. To stop before the push, press Ctrl-C`;
  return /(^|\.)docker\.io$/.test(registry.host)
    ? `warning: Docker Hub creates a missing repository as public. Unless you have created ${names} as private, anyone can read the code. To stop before the push, press Ctrl-C`
    : undefined;
}
