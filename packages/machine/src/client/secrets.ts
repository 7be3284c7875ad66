/** The secrets of an application on a machine: the files `.holdfast/secrets/SECRET/KEY`. */
import { randomBytes } from 'node:crypto';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { syncFolder, unlessMissing } from '@holdfast/base/files';
import type { Target } from '@holdfast/client';
import type { SecretStore } from '@holdfast/client/operations';
import { locateApp } from '@holdfast/spec';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { stateFolder, type StateFolder } from '../platform/state/state-folder.ts';

export async function machineSecrets({ app, cwd }: Target): Promise<SecretStore> {
  const state = stateFolder((await locateApp(app, cwd)).folder);
  await checkStateFolder(state);
  return secretsIn(state);
}

export function secretsIn(state: StateFolder): SecretStore {
  return {
    whenApplied: () => Promise.resolve('A running application gets it with the next `holdfast up`.'),
    names: async () => (await readdir(state.secrets).catch(unlessMissing)) ?? [],
    keys: (secret) => readdir(join(state.secrets, secret)).catch(unlessMissing),
    set: async (secret, key, value) => {
      const folder = join(state.secrets, secret);
      await mkdir(folder, { recursive: true, mode: 0o700 });
      // This may be the first command that creates the state folder.
      await writeFile(join(state.root, '.gitignore'), '*\n', { mode: 0o600 });
      // The draft is outside the secret's folder, where `envFrom` would take it for a key.
      const draft = join(state.root, `secret-${randomBytes(6).toString('hex')}.next`);
      await writeFile(draft, value, { mode: 0o600, flush: true });
      await rename(draft, join(folder, key));
      await syncFolder(folder);
    },
    remove: (secret, key = '') => rm(join(state.secrets, secret, key), { recursive: true }),
  };
}
