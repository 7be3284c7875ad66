/** What a state folder keeps about its backup key, besides the key's seed. */
import { join } from 'node:path';
import { shortDigest } from '@holdfast/base';
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import type { StateFolder } from '../state/state-folder.ts';
import { KEY_SEED } from './backup-files.ts';

export function keyFiles({ generated }: StateFolder): Record<'seed' | 'former' | 'exported', string> {
  const seed = join(generated, KEY_SEED);
  return { seed, former: `${seed}-former`, exported: `${seed}-exported` };
}

/** Returns undefined if there is no key yet. The note names its key, so a new key has to be exported again. */
export async function isKeyExported(state: StateFolder): Promise<boolean | undefined> {
  const { seed, exported } = keyFiles(state);
  const present = await readIfThere(seed);
  return present === undefined ? undefined : (await readIfThere(exported)) === shortDigest(present);
}

export async function noteKeyExported(state: StateFolder): Promise<void> {
  const { seed, exported } = keyFiles(state);
  await writeFileSafely(exported, shortDigest((await readIfThere(seed)) ?? ''));
}
