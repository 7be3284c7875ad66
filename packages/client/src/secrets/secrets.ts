/** Sets, lists and removes the user's own secrets, on either platform. No operation returns a value. */
import { isUtf8 } from 'node:buffer';
import { UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { locateApp, neededSecrets, type NeededSecret } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { secretKey, secretName } from '@holdfast/spec/schema';
import type { Target } from '../app-client.ts';
import type { SecretStore } from './secret-store.ts';

export interface SecretEntry {
  readonly secret: string;
  /** Null for a whole secret that is missing or empty. */
  readonly key: string | null;
  readonly state: 'set' | 'missing';
  readonly usedBy: readonly string[];
}

/** A Kubernetes Secret holds at most 1 MiB. */
export const MOST_SECRET_BYTES = 1_000_000;

/** Both names become paths on a machine. @throws UserError */
export function requireSecretNames(secret: string, key: string | undefined): void {
  if (!secretName.safeParse(secret).success)
    throw new UserError("a secret's name has lower-case letters, digits, - and . only");
  // The text is not repeated, because NAME=VALUE is a likely mistake.
  if (key !== undefined && !secretKey.safeParse(key).success)
    throw new UserError('a key has letters, digits, -, _ and . only. The value comes from standard input');
}

/**
 * Drops the line break that `echo` adds to a single line, and leaves a longer text or binary data as it is. Pure.
 * @throws UserError for an empty value, which is what a failed command in a pipe leaves
 */
export function secretValue(input: Buffer): Buffer {
  const [, line] = (isUtf8(input) ? /^([^\r\n]*)\r?\n$/.exec(input.toString()) : null) ?? [];
  const value = line === undefined ? input : Buffer.from(line);
  if (value.length === 0) throw new UserError('standard input is empty, so nothing was changed');
  return value;
}

/** Returns nothing where there is no file, because a cluster's secrets can be managed from anywhere. */
export async function secretsOfFile({ app, cwd, values }: Target): Promise<NeededSecret[]> {
  const hasFile = app !== undefined || (await locateApp(app, cwd).then(Boolean, () => false));
  return hasFile ? neededSecrets((await loadApp(app, cwd, values)).app) : [];
}

/** Returns the state of each key of the needed secrets and of `others`, sorted by name. */
export async function secretEntries(
  store: SecretStore,
  needed: readonly NeededSecret[],
  others: readonly string[] = [],
): Promise<SecretEntry[]> {
  const names = [...new Set([...needed.map(({ secret }) => secret), ...others])].toSorted();
  const all = names.map(async (secret) =>
    entriesOf(
      secret,
      await store.keys(secret),
      needed.filter((one) => one.secret === secret),
    ),
  );
  return (await Promise.all(all)).flat();
}

function entriesOf(
  secret: string,
  present: readonly string[] | undefined,
  uses: readonly NeededSecret[],
): SecretEntry[] {
  const keys = [...new Set([...(present ?? []), ...uses.flatMap(({ key }) => key ?? [])])].toSorted();
  return (keys.length === 0 ? [null] : keys).map((key) => ({
    secret,
    key,
    state: present !== undefined && (key === null || present.includes(key)) ? 'set' : 'missing',
    usedBy: [...new Set(uses.filter((use) => (use.key ?? key) === key).map(({ usedBy }) => usedBy))],
  }));
}

/** @throws UserError when there is no such secret or key, or the file still needs it */
export async function removeSecret(
  store: SecretStore,
  { secret, key }: { readonly secret: string; readonly key: string | undefined },
  needed: readonly NeededSecret[],
): Promise<void> {
  const keys = await store.keys(secret);
  if (keys === undefined) throw new UserError(`there is no secret "${secret}"; see: holdfast secret list`);
  if (key !== undefined && !keys.includes(key))
    throw new UserError(`the secret "${secret}" has no key ${key}; it has ${listed(keys)}`);
  const uses = needed.filter((use) => use.secret === secret && (key === undefined || use.key === key));
  if (uses.length > 0)
    throw new UserError(
      `${listed([...new Set(uses.map(({ usedBy }) => usedBy))])} still needs it. Change the file first, or add --force`,
    );
  await store.remove(secret, key);
}
