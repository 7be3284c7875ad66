/** Stops an application on this machine, including whatever a killed controller has left running. */
import { existsSync } from 'node:fs';
import { errorCode, OperationError, pollUntil } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { terminateOrphans } from '../platform/processes/orphans.ts';
import { controlSocket, type StateFolder } from '../platform/state/state-folder.ts';
import { findAppFolder } from './app-folder.ts';
import { controlClient, probeController, unlessGone } from './control-client.ts';

/** How long to wait for a controller that holds the lock but does not respond yet, in ms. */
const CONTROLLER_TIMEOUT = 15_000;

/** A controller that has not responded after this many ms is examined. */
const PROBE_TIMEOUT = 3_000;
const RETRY_INTERVAL = 100;

/** @returns false when the application's folder no longer exists, so that there is no data to keep */
export async function stopOnMachine(target: Target): Promise<boolean> {
  const { folder, state } = await findAppFolder(target);
  if ((await stopOrphans(state, target)) && !existsSync(folder)) return false;
  await checkStateFolder(state);
  await killIfHung(state, target);
  const control = controlClient(controlSocket(state));
  const stop = async (): Promise<true | undefined> => {
    if (await control.end().then(() => true, unlessGone)) return true;
    const { stopLeftovers } = await import('./locked-machine.ts');
    return stopLeftovers({ folder, state, shell: target.env }, target.notify, target.hurried);
  };
  if (await pollUntil(stop, { interval: RETRY_INTERVAL, timeout: CONTROLLER_TIMEOUT })) return true;
  throw new OperationError(
    `the controller has not responded for ${CONTROLLER_TIMEOUT / 1000} s; see .holdfast/logs/controller.log`,
  );
}

/** A controller that hangs would never stop anything. */
async function killIfHung(state: StateFolder, target: Target): Promise<void> {
  const limit = AbortSignal.timeout(PROBE_TIMEOUT);
  const code = await probeController(controlSocket(state), limit).catch(errorCode);
  if (!limit.aborted && code !== 'EAGAIN') return;
  const { replaceHungController } = await import('./hung-controller.ts');
  const searchPath = target.env['PATH'] ?? '';
  await replaceHungController({ ...target, state, searchPath, successor: async () => undefined });
}

/** Stops the processes whose state folder was removed. @returns whether there were any */
async function stopOrphans(state: StateFolder, { notify, hurried }: Target): Promise<boolean> {
  const stopped = await terminateOrphans(state, hurried);
  if (stopped.length === 0) return false;
  const names = stopped.map(({ id, pid }) => `${id} (pid ${pid})`).join(', ');
  notify(`${state.root} was removed while the application ran. Stopped its remaining processes: ${names}.`);
  return true;
}
