/** Compares the controller that runs on this machine with this CLI. */
import { controlSocket, type StateFolder } from '../platform/machine/state-folder.ts';
import { ownBuild } from '../base/own-build.ts';
import { controllerMismatch, type ControllerMismatch, type Mismatch } from '../platform/version-mismatch.ts';
import { controllerBuild, ControllerLost, NotRunning } from './control-client.ts';
import { warn } from './output.ts';
import type { VerbContext } from './verb.ts';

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
const checked = new WeakSet<VerbContext>();

/** Once for each command. Whether the controller responds is left to the command itself. */
export async function warnOfOtherController(state: StateFolder, context: VerbContext): Promise<void> {
  if (checked.has(context)) return;
  checked.add(context);
  warnOfMismatch(await runningMismatch(state, WARNING_TIMEOUT).catch(() => undefined), context);
}

export function warnOfMismatch(mismatch: Mismatch | undefined, context: VerbContext): void {
  if (mismatch !== undefined) warn(context, `${mismatch.found}; ${mismatch.remedy}`);
}
