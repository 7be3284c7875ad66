/** Sets the secrets that `init` has kept out of `holdfast.yaml`. It translates the project again, so no value is stored in between. */
import type { Target } from '@holdfast/client';
import { secretEntries, type SecretStore } from '@holdfast/client/operations';
import { composeSecretsOf } from '@holdfast/init';
import { loadApp } from '@holdfast/spec/parse';

export interface ImportedSecret {
  readonly secret: string;
  readonly key: string;
  readonly state: 'set' | 'kept' | 'missing';
}

/** A key that is set may have been rotated since, so only `replace` overwrites it. @throws UserError without a Compose project */
export async function importComposeSecrets(
  store: SecretStore,
  target: Target,
  replace: boolean,
): Promise<ImportedSecret[]> {
  const { app, folder } = await loadApp(target.app, target.cwd, target.values);
  const { needed, values } = await composeSecretsOf(app, folder, target.env);
  const results: ImportedSecret[] = [];
  for (const { secret, key, state, usedBy } of await secretEntries(store, needed)) {
    if (key === null || usedBy.length === 0) continue;
    const value = state === 'set' && !replace ? undefined : values.get(key);
    if (value === undefined) results.push({ secret, key, state: state === 'set' ? 'kept' : 'missing' });
    else {
      await store.set(secret, key, Buffer.from(value));
      results.push({ secret, key, state: 'set' });
    }
  }
  return results;
}
