/**
 * Replaces a controller that hangs, for its watchdog and for `up` and `down`. They take turns under a lock, so that the watchdog cannot start
 * a controller for an application that `down` has just stopped.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { OperationError, pollUntil } from '@holdfast/base';
import { lockFile } from '@holdfast/base/files';
import { examine, processLimit, silenceText, threadsOf } from '@holdfast/base/liveness';
import { isAlive } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { PROCESSES } from '@holdfast/engine/status';
import { holderOf, type StartedProcess } from '../platform/state/lock-holder.ts';
import { controlSocket, type StateFolder } from '../platform/state/state-folder.ts';
import { UNIT_VARIABLE } from '../platform/systemd/unit-file.ts';
import { controlClient, probeController, unlessGone } from './control-client.ts';
import type { LocalSetup } from './local-setup.ts';
import { killController, requireOwnUnit } from './replace-controller.ts';
import { startController } from './start-controller.ts';

/** How long the controller is examined, and how long its successor may take to respond, in ms. */
const EXAMINE_TIMEOUT = 120_000;
const START_TIMEOUT = 60_000;
const POLL = 100;

export interface Replacement extends Pick<Target, 'notify' | 'interrupted'> {
  readonly state: StateFolder;
  readonly searchPath: string;
  /**
   * Returns how to start the next controller, or undefined if none is wanted. It is called before the kill, which it may prevent by
   * throwing.
   */
  readonly successor: (old: StartedProcess) => Promise<LocalSetup | undefined>;
}

/**
 * Does nothing if the controller responds, however late.
 * @returns whether this call has killed it
 * @throws OperationError if it neither responds nor is shown to hang, and the errors of `successor` and of the start
 */
export async function replaceHungController(replacement: Replacement): Promise<boolean> {
  const { state, searchPath, notify, interrupted: signal } = replacement;
  const waitSeconds = (EXAMINE_TIMEOUT + START_TIMEOUT) / 1_000;
  await using turn = await lockFile({
    path: join(state.root, 'replacement.lock'),
    searchPath,
    waitSeconds,
    signal,
  });
  const old = turn !== undefined && existsSync(state.lock) ? holderOf(state.lock) : undefined;
  const cause = old && (await whyHung(old, replacement));
  if (old === undefined || cause === undefined) return false;
  requireOwnUnit(old, silenceText(titleOf(old), cause));
  const next = await replacement.successor(old);
  if (!isAlive(old)) return false;
  notify(
    `${silenceText(titleOf(old), cause)}, so it is ${next === undefined ? 'killed' : 'replaced. Services keep running'}.`,
  );
  await killController(old, { state, searchPath, signal });
  if (next !== undefined && old.env[UNIT_VARIABLE] === undefined) await startSuccessor(next, signal);
  return true;
}

async function whyHung(
  old: StartedProcess,
  { state, notify, interrupted }: Replacement,
): Promise<string | undefined> {
  const limit = AbortSignal.timeout(EXAMINE_TIMEOUT);
  let last = 'is busy or waits for a CPU';
  const cause = await examine(
    {
      probe: (signal) => probeController(controlSocket(state), signal),
      threads: () => threadsOf(old.pid),
      onSilence(reported) {
        if (reported !== undefined) notify(`${silenceText(titleOf(old), (last = reported))}; waiting for it`);
      },
    },
    AbortSignal.any([limit, interrupted]),
  );
  if (cause !== undefined || !limit.aborted) return cause;
  throw new OperationError(
    `${silenceText(titleOf(old), last)}. A new one would be no faster, so it was left running.`,
  );
}

function titleOf({ pid }: StartedProcess): string {
  return `${PROCESSES.controller.title} (pid ${pid})`;
}

async function startSuccessor(setup: LocalSetup, interrupted: AbortSignal): Promise<void> {
  const started = await startController(setup);
  const control = controlClient(controlSocket(setup.state), () => ({ threads: threadsOf(started.pid ?? 0) }));
  using limit = processLimit(START_TIMEOUT, () => started.pid);
  await pollUntil(() => control.status().catch(unlessGone), {
    interval: POLL,
    signal: AbortSignal.any([started.gone, interrupted, limit.signal]),
  });
  if (started.gone.aborted && !started.wasTaken()) throw await started.why();
}
