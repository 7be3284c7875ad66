/**
 * Stops a controller that runs different code from this CLI, so that `up` can start a new one. It is sent SIGKILL,
 * because any other signal makes it stop the whole application, and it is designed to be killed at any moment
 * (docs/internals/decisions/0060-upgrade-by-up.md).
 */
import { OperationError, pollUntil, sleep, UserError } from '@holdfast/base';
import { lockFile } from '@holdfast/base/files';
import { processLimit } from '@holdfast/base/liveness';
import { isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import type { ControllerMismatch } from '../platform/controller-mismatch.ts';
import { MIGRATIONS } from '../platform/database/migration-command.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { holderOf, type StartedProcess } from '../platform/state/lock-holder.ts';
import { controlSocket, type StateFolder } from '../platform/state/state-folder.ts';
import { inheritedShell, requireStartable } from '../platform/successor.ts';
import { updateSavedShell } from '../platform/systemd/saved-shell.ts';
import { UNIT_VARIABLE } from '../platform/systemd/unit-file.ts';
import { controlClient, unlessGone } from './control-client.ts';
import type { LocalVersion } from './local-setup.ts';
import { runningMismatch } from './running-version.ts';
import { shellValues } from './shell-values.ts';
import { controllerPid } from './start-threads.ts';

/** How long the new controller may take to report a status, and how often to ask, in ms. */
const TIMEOUT = 60_000;
const SUCCESSOR_POLL = 100;

/** How long to wait for migrations in progress, and how often to poll them, in ms. */
const MIGRATIONS_TIMEOUT = 60_000;
const POLL = 200;
/** How long the kernel may take to release the lock of a killed process, in seconds. */
const RELEASE_TIMEOUT = 10;
const EXIT_POLL = 10;

/**
 * @returns the environment for the new controller, `restarted` when systemd has started it, or undefined when another `up` has replaced the old one meanwhile
 * @throws UserError or OperationError, with the old controller still running
 */
export async function stopOutdatedController(
  setup: LocalVersion,
  target: Target,
): Promise<Record<string, string> | 'restarted' | undefined> {
  const { state } = setup;
  // The process is identified before its version is requested, so a successor that another `up` has started is never
  // killed.
  const old = holderOf(state.lock);
  const mismatch = await runningMismatch(state);
  if (mismatch === undefined) return undefined;
  if (mismatch.isTooOld)
    throw new UserError(`${mismatch.found}, which cannot upgrade it in place: ${mismatch.remedy}.`);
  if (old === undefined)
    throw new OperationError(
      `${mismatch.found}. Its process can't be seen from here, so it was not replaced.`,
    );
  requireReplaceable(old, mismatch);
  const shell = await successorShell(old, setup);
  await untilNoMigration(setup, mismatch, target);
  if (!isAlive(old)) return undefined;
  const terminal = old.command.includes('controller')
    ? ''
    : ' It ran in a terminal; the new one runs in the background (holdfast logs -f, holdfast down).';
  target.notify(
    `Replacing the controller (pid ${old.pid}): ${mismatch.found}. Services keep running.${terminal}`,
  );
  await updateSavedShell(state, shellValues(setup));
  await killController(old, { state, searchPath: shell['PATH'] ?? '', signal: target.interrupted });
  return old.env[UNIT_VARIABLE] === undefined ? shell : 'restarted';
}

/**
 * Returns the environment for the controller that follows `old`.
 * @throws UserError when that could not start
 */
export async function successorShell(
  old: StartedProcess,
  setup: LocalVersion,
): Promise<Record<string, string>> {
  const shell = { ...(await inheritedShell(old, setup)), ...shellValues(setup) };
  await requireStartable(setup.app, { ...setup, shell });
  return shell;
}

/**
 * Resolves when the controller is gone or, if it has a systemd unit, when that has started the next one.
 * @throws OperationError
 */
export async function killController(
  old: StartedProcess,
  {
    state,
    searchPath,
    signal,
  }: { readonly state: StateFolder; readonly searchPath: string; readonly signal: AbortSignal },
): Promise<void> {
  kill(old);
  const unit = old.env[UNIT_VARIABLE];
  if (unit !== undefined) return untilUnitRestarted(unit, old, state, signal);
  const lock = await lockFile({ path: state.lock, searchPath, waitSeconds: RELEASE_TIMEOUT });
  await lock?.close();
  // The kernel closes a killed process's files, and so releases its lock, before the process is gone.
  if (await pollUntil(() => !isAlive(old), { interval: EXIT_POLL, timeout: RELEASE_TIMEOUT * 1_000 })) return;
  throw new OperationError(`the old controller (pid ${old.pid}) did not stop`);
}

function kill(old: StartedProcess): void {
  try {
    process.kill(old.pid, 'SIGKILL');
  } catch (error) {
    if (isAlive(old)) throw error;
  }
}

function requireReplaceable(old: StartedProcess, { found, remedy, isNewer }: ControllerMismatch): void {
  if (isNewer)
    throw new UserError(
      `${found}. up does not replace a newer controller: ${remedy}. To downgrade, run kill -KILL ${old.pid}, then holdfast up.`,
    );
  requireOwnUnit(old, found);
}

/**
 * @param found the reason to replace the controller
 * @throws UserError if killing it would stop the application
 */
export function requireOwnUnit({ pid, env }: StartedProcess, found: string): void {
  // By default systemd stops every process of a unit when its main process dies.
  if (env['SYSTEMD_EXEC_PID'] === String(pid) && env[UNIT_VARIABLE] === undefined)
    throw new UserError(
      `${found}. The controller is the main process of a systemd unit, which would stop the whole application with it. ` +
        `Give the unit KillMode=process and Restart=always, reload systemd, and run kill -KILL ${pid}.`,
    );
}

/**
 * SQL migrations run inside the controller, and an interrupted statement may need manual repair. A migration command
 * survives the controller.
 */
async function untilNoMigration(
  { state }: LocalVersion,
  { found }: ControllerMismatch,
  target: Target,
): Promise<void> {
  const client = controlClient(controlSocket(state));
  const limit = AbortSignal.any([AbortSignal.timeout(MIGRATIONS_TIMEOUT), target.interrupted]);
  for (let isFirst = true; !limit.aborted; isFirst = false) {
    const { migrations } = (await client.status().catch(unlessGone)) ?? {};
    if (![migrations?.state, migrations?.contract?.state].includes('running')) return;
    if ((await ownRunningProcesses(state)).some(({ record }) => record.id === MIGRATIONS)) return;
    if (isFirst) target.notify('Waiting for the old controller to finish its migrations.');
    await sleep(POLL);
  }
  throw new OperationError(
    `${found}. It was not replaced; run holdfast up again when its migrations have finished.`,
  );
}

/**
 * Waits for systemd to replace a controller that `up` has killed.
 * @throws OperationError if no controller with this CLI's code appears
 */
async function untilUnitRestarted(
  unit: string,
  old: ProcessIdentity,
  state: StateFolder,
  signal: AbortSignal,
): Promise<void> {
  const client = controlClient(controlSocket(state));
  const attempt = async (): Promise<unknown> => !isAlive(old) && client.status().catch(unlessGone);
  const remedy =
    'If Node or Holdfast has moved, run holdfast install-service, reload systemd, and run holdfast up again.';
  using limit = processLimit(TIMEOUT, controllerPid(state));
  const polling = { interval: SUCCESSOR_POLL, signal: AbortSignal.any([signal, limit.signal]) };
  if ((await pollUntil(attempt, polling)) === undefined)
    throw new OperationError(
      `the services keep running, but systemd has not started a new controller; see: journalctl -u ${unit}. ${remedy}`,
    );
  const mismatch = await runningMismatch(state);
  if (mismatch !== undefined)
    throw new OperationError(`${unit} starts another installation: ${mismatch.found}. ${remedy}`);
}
