/** What `holdfast secret` does besides storing a value. No operation returns a stored value. */
import { isUtf8 } from 'node:buffer';
import { UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { locateApp, neededSecrets, type NeededSecret } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import type { Target } from '@holdfast/client';
import type { SecretStore } from '@holdfast/client/operations';

/** A Kubernetes Secret holds at most 1 MiB. */
export const MOST_SECRET_BYTES = 1_000_000;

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
