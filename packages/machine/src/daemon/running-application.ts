/**
 * Wires up the process that runs an application on this machine: controller, platform and control socket. Both `up` in
 * the foreground and the `controller` daemon use it.
 */
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { abortable, OperationError, sleep, untilTick } from '@holdfast/base';
import { allUnquoted } from '@holdfast/base/text';
import { requireRunnable } from '@holdfast/engine';
import type { ApplyOptions, MachineControl, Status } from '@holdfast/engine/status';
import { loadApp } from '@holdfast/spec/parse';
import type { ControllerExit, LocalSetup } from '../client/local-setup.ts';
import { lockMachine, type LockedMachine } from '../client/locked-machine.ts';
import { listenForControl } from '../controller/control-server.ts';
import { Controller } from '../controller/controller.ts';
import { runningVersionId } from '../controller/desired-store.ts';
import type { ControllerEvent } from '../controller/events.ts';
import { recordHistory } from '../controller/record-history.ts';
import { refuseOldServers } from '../platform/database/old-servers.ts';
import type { MachinePlatform } from '../platform/machine-platform.ts';
import { refuseOrphans } from '../platform/processes/orphans.ts';
import { fileStateStore } from '../platform/state/file-state-store.ts';
import type { ControllerLock } from '../platform/state/lock.ts';
import { readRecreateRequest } from '../platform/state/recreate-request.ts';
import { controlSocket } from '../platform/state/state-folder.ts';
import { MetricsListener } from './metrics-listener.ts';
import { notifyAfterRounds } from './notify-after-rounds.ts';
import { Watchdog } from './watchdog.ts';

/** The polling interval that clients should use, in ms. */
const PACE = 80;
/** The polling interval, in ms. */
const INTERVAL = 250;

export interface RunningApplication {
  status(): Status | undefined;
  onEvent(listener: (event: ControllerEvent) => void): () => void;
  /** Stops every process and reports each step to `progress`. Aborting `hurry` kills them. */
  end(progress: (text: string) => void, hurry: AbortSignal): Promise<void>;
  /** Resolves when the application has been stopped, or when its folder was moved or removed. */
  readonly ended: Promise<ControllerExit>;
}

/**
 * Becomes the controller of an application and starts bringing it up. Returns undefined when it already has a
 * controller.
 * @param options `hasNewCode` is that of `ApplyOptions`. A controller in a terminal has no watchdog, because its user may suspend it.
 * @throws UserError when the file or the machine does not allow it, before anything has been started
 */
export async function runApplication(
  setup: LocalSetup,
  { hasNewCode = false, hasWatchdog = false } = {},
): Promise<RunningApplication | undefined> {
  const { app } = await loadApp(setup.file, setup.folder);
  await refuseOrphans(setup.state);
  await refuseOldServers(setup.state);
  const machine = await lockMachine(setup);
  if (machine === undefined) return undefined;
  try {
    await machine.platform.takeControl();
    const controller = new Controller(machine.platform, fileStateStore(setup.state));
    await controller.store.open();
    // Every `up` retries earlier failures immediately, without their backoff.
    await machine.platform.tryAgain();
    await controller.want(app, { hasNewCode, recreate: await readRecreateRequest(setup.state) });
    return await start({ controller, machine, setup }, hasWatchdog);
  } catch (error) {
    await machine.release();
    throw error;
  }
}

interface ControllerSetup {
  readonly controller: Controller<Awaited<ReturnType<MachinePlatform['prepare']>>>;
  readonly machine: LockedMachine;
  readonly setup: LocalSetup;
}

async function start(
  { controller, machine, setup }: ControllerSetup,
  hasWatchdog: boolean,
): Promise<RunningApplication> {
  const stopping = new AbortController();
  const { promise: ended, resolve: haveEnded } = Promise.withResolvers<ControllerExit>();
  let ending: Promise<void> | undefined;
  const stop = (why: ControllerExit, finish: () => Promise<void>): Promise<void> => {
    ending ??= (async () => {
      try {
        stopping.abort();
        await running;
        await scrapes.close();
        await finish();
      } finally {
        // Anything that could not be stopped is left to the next `down`, which needs the lock. The socket file is
        // removed before the lock is released, because afterwards it may belong to another controller.
        const closed = listener.close();
        await machine.release();
        haveEnded(closed.then(() => why));
      }
    })();
    return ending;
  };
  const end: RunningApplication['end'] = (progress, hurry) =>
    stop({ kind: 'ended' }, () => machine.platform.end(progress, hurry));
  const metrics: MachineControl['metrics'] = async () => {
    await catchUp({ controller, machine }, stopping.signal);
    return (await import('./machine-metrics.ts')).machineMetrics(controller, setup.state);
  };
  const scrapes = new MetricsListener(setup.state, metrics);
  const control = {
    ...controlOf({ controller, machine, setup }, end, stopping.signal),
    metrics,
    live: () => abortable(controller.nextRound(), stopping.signal).catch(() => undefined),
    serveMetrics: () => scrapes.open(),
  };
  const listener = await listenForControl(controlSocket(setup.state), control);
  void scrapes.resume();
  if (hasWatchdog) startWatchdog(controller, setup.file, stopping.signal);
  const running = controller.run(stopping.signal);
  void watchFolder(setup, machine.lock, stopping.signal).then(
    (why) => why && stop(why, () => Promise.resolve()),
  );
  return {
    status: () => allUnquoted(controller.status()),
    onEvent: (listener) => controller.onEvent(listener),
    end,
    // It resolves only after the client that requested the stop has got its response.
    ended,
  };
}

function startWatchdog(controller: ControllerSetup['controller'], file: string, stopping: AbortSignal): void {
  const watchdog = new Watchdog(file, (text) => controller.report('watchdog', 'problem', text));
  let last: { readonly version: object; readonly id: string } | undefined;
  controller.onRound = () => {
    const version = controller.store.desired?.latest;
    if (version !== undefined && version !== last?.version) last = { version, id: runningVersionId(version) };
    if (last !== undefined) watchdog.beat(last.id);
    controller.watchdogProblem = watchdog.problem;
  };
  void watchdog.run(stopping);
}

/** A controller at rest polls less, so it observes again before it answers a client. One that is stuck must not answer at all. */
async function catchUp(
  { controller, machine }: Omit<ControllerSetup, 'setup'>,
  stopping: AbortSignal,
): Promise<void> {
  // A controller that is stopping has no next reconciliation.
  if ((await machine.platform.rest.wake()) || controller.progress.isStalled)
    await abortable(controller.nextRound(), stopping).catch(() => undefined);
}

function controlOf(
  { controller, machine, setup }: ControllerSetup,
  end: RunningApplication['end'],
  stopping: AbortSignal,
): Omit<MachineControl, 'metrics' | 'serveMetrics'> {
  const { platform } = machine;
  const history = recordHistory(controller, platform.trafficMeter, stopping, setup.state.logs);
  const statusAfter = async (change: Promise<void>): Promise<Status | undefined> => {
    await change;
    await controller.nextRound();
    return allUnquoted(controller.status());
  };
  const wantFile = async (
    shell?: Readonly<Record<string, string>>,
    { hasNewCode = false, retriesMigrations = true }: ApplyOptions = {},
  ): Promise<void> => {
    const { app } = await loadApp(setup.file, setup.folder);
    await platform.rest.wake();
    await platform.tryAgain();
    if (shell !== undefined) platform.useShell(shell);
    // Any earlier, the former file's command would run while the new file restarts the database.
    await controller.want(app, {
      hasNewCode,
      recreate: await readRecreateRequest(setup.state),
      onAccepted: () => {
        if (retriesMigrations) platform.retryMigrations();
      },
    });
  };
  return {
    pace: PACE,
    async status(detail) {
      await catchUp({ controller, machine }, stopping);
      return allUnquoted(detail === 'full' ? await controller.fullStatus() : controller.status());
    },
    explain: (question) => controller.explain(question),
    scale: (counts) => statusAfter(controller.store.scale(counts)),
    restart: (service, isRelease, recreates) =>
      statusAfter(controller.store.restart(service, isRelease, recreates)),
    steerRollouts: (requests) => statusAfter(controller.store.steerRollouts(requests)),
    setMaintenance: (isOn) => statusAfter(controller.store.setMaintenance(isOn)),
    testNotify: notifyAfterRounds(controller, { platform, setup }, stopping),
    migrate: () => statusAfter(wantFile()),
    apply: (shell, options) => statusAfter(wantFile(shell, options)),
    async preview(shell, recreates) {
      const { app } = await loadApp(setup.file, setup.folder);
      return platform.tryShell(shell, () => controller.preview(app, recreates));
    },
    history: async () => history(),
    async runJob(name) {
      await controller.nextRound();
      requireRunnable(name, controller.status());
      const id = await platform.jobs.runNow(name, controller.jobVersion());
      await controller.nextRound();
      return id;
    },
    end: () => end(() => undefined, new AbortController().signal),
  };
}

/** Returns the error of a controller that exits because its state folder was removed. */
export function removedError(folder: string): OperationError {
  return new OperationError(
    `the state of the application in ${folder} was removed; its processes keep running: see holdfast status`,
  );
}

/**
 * Detects that the folder of a running application was moved or removed, because the controller's writes would then be
 * lost. Resolves once the lock file is no longer where it was locked, or with undefined when the signal is aborted.
 */
async function watchFolder(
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
