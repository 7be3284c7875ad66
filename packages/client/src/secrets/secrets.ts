/** Lists which of the user's secrets are set or missing, on either platform. It never returns a value. */
import { UserError } from '@holdfast/base';
import type { NeededSecret } from '@holdfast/spec';
import { secretKey, secretName } from '@holdfast/spec/schema';
import type { SecretStore } from './secret-store.ts';

export interface SecretEntry {
  readonly secret: string;
  /** Null for a whole secret that is missing or empty. */
  readonly key: string | null;
  readonly state: 'set' | 'missing';
  readonly usedBy: readonly string[];
}

/** Both names become paths on a machine. @throws UserError */
export function requireSecretNames(secret: string, key: string | undefined): void {
  if (!secretName.safeParse(secret).success)
    throw new UserError("a secret's name has lower-case letters, digits, - and . only");
  // The text is not repeated, because NAME=VALUE is a likely mistake.
  if (key !== undefined && !secretKey.safeParse(key).success)
    throw new UserError('a key has letters, digits, -, _ and . only. The value comes from standard input');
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
