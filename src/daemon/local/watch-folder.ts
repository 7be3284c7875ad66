/**
 * Detects that the folder of a running application was moved or removed, because the controller's writes would then be
 * lost.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { sleep, untilTick } from '../../base/sleep.ts';
import type { ControllerExit, LocalSetup } from '../../client/machine/local-setup.ts';
import type { ControllerLock } from '../../platform/machine/state/lock.ts';

/** The polling interval, in ms. */
const INTERVAL = 250;

/** Resolves once the lock file is no longer where it was locked, or with undefined when the signal is aborted. */
export async function watchFolder(
  { folder, state }: Pick<LocalSetup, 'folder' | 'state'>,
  lock: ControllerLock,
  signal: AbortSignal,
): Promise<ControllerExit | undefined> {
  const taken = lock.path();
  while (!signal.aborted) {
    const now = lock.path();
    if (now === undefined)
      // If only the lock file was removed, a new controller starts in the same folder and takes a new lock.
      return existsSync(state.processes) ? { kind: 'moved', folder } : { kind: 'removed' };
    if (now !== taken) return { kind: 'moved', folder: dirname(dirname(now)) };
    await sleep(untilTick(INTERVAL), signal, { ref: false });
  }
  return undefined;
}
