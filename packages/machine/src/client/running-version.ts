/** Compares the controller that runs on this machine with this CLI. */
import { ownBuild } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { controllerMismatch, type ControllerMismatch } from '../platform/controller-mismatch.ts';
import { controlSocket, type StateFolder } from '../platform/state/state-folder.ts';
import { controllerBuild, ControllerLost, NotRunning } from './control-client.ts';

/**
 * Returns undefined when the builds match or no controller is running.
 * @throws OperationError when it does not respond
 */
export async function runningMismatch(
  state: StateFolder,
  timeout?: number,
): Promise<ControllerMismatch | undefined> {
  try {
    const controller = await controllerBuild(controlSocket(state), timeout);
    return controllerMismatch(ownBuild(), controller);
  } catch (error) {
    if (error instanceof NotRunning || error instanceof ControllerLost) return undefined;
    throw error;
  }
}

/** A hanging controller must not delay commands that work without it, such as `logs`, in ms. */
const WARNING_TIMEOUT = 2_000;

/** Warns when the controller runs another build. An unresponsive controller is left for the caller to report. */
export async function warnOfOtherController(state: StateFolder, { notify }: Target): Promise<void> {
  const mismatch = await runningMismatch(state, WARNING_TIMEOUT).catch(() => undefined);
  if (mismatch !== undefined) notify(`warning: ${mismatch.found}; ${mismatch.remedy}`);
}
