/** Sees when the folder of a running application is moved or removed: what its controller then writes would be lost. */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { sleep } from '../base/sleep.ts';
import type { Lock } from '../platform/machine/lock.ts';
import type { ApplicationPlace, Ending } from './application-place.ts';

/** How often it is looked; ms. */
const INTERVAL = 250;

/** Resolves once the lock is no longer where it was taken, or with undefined at the signal. */
export async function leftPlace(
  { folder, state }: Pick<ApplicationPlace, 'folder' | 'state'>,
  lock: Lock,
  signal: AbortSignal,
): Promise<Ending | undefined> {
  const taken = await lock.path();
  while (!signal.aborted) {
    const now = await lock.path();
    if (now === undefined)
      // Of a lock alone that was removed another one is taken.
      return existsSync(state.processes) ? { kind: 'moved', folder } : { kind: 'removed' };
    if (now !== taken) return { kind: 'moved', folder: dirname(dirname(now)) };
    await sleep(INTERVAL, signal, { ref: false });
  }
  return undefined;
}
