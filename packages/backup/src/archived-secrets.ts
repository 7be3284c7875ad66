/** Decides which of the user's secrets go into the archive. Pure. */
import type { Environment } from '@holdfast/base';
import type { UserSecrets } from './archive/application-state.ts';
import { type BackupSettings } from './settings.ts';
import { credentialKeys } from './store/store-variables.ts';

/**
 * Whoever has a copy of the archive and its key must not be able to delete the original, so the store's credentials are left out,
 * also where another secret repeats them.
 * @param env has the credentials that are in use
 */
export function archivedSecrets(
  secrets: UserSecrets | undefined,
  { to, secret: ofStore, userSecrets }: Pick<BackupSettings, 'to' | 'secret' | 'userSecrets'>,
  env: Environment,
): UserSecrets | undefined {
  if (secrets === undefined || userSecrets === false) return undefined;
  const password = env[credentialKeys(to).at(-1) ?? ''];
  const isCredential = (name: string, key: string, value: string): boolean =>
    (name === ofStore && credentialKeys(to).some((one) => one === key)) ||
    (Boolean(password) && Buffer.from(value, 'base64').includes(password ?? ''));
  const kept = Object.entries(secrets).flatMap(([name, values]) => {
    const entries = Object.entries(values).filter(([key, value]) => !isCredential(name, key, value));
    return entries.length === 0 ? [] : [[name, Object.fromEntries(entries)] as const];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}
