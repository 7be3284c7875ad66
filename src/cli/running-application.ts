/**
 * Wires up the process that runs an application on this machine: controller, platform and control socket. Both `up` in
 * the foreground and the `controller` daemon use it.
 */
import { loadApp } from '../app/load.ts';
import type { MachineControl } from '../controller/control.ts';
import { listenForControl } from '../controller/control-server.ts';
import { Controller } from '../controller/controller.ts';
import type { ControllerEvent } from '../controller/events.ts';
import type { NamedPhasePlan } from '../controller/plan.ts';
import type { Status } from '../controller/status.ts';
import { claimStateFolder } from '../platform/machine/claim.ts';
import { tryLock, type Lock } from '../platform/machine/lock.ts';
import { MachinePlatform } from '../platform/machine/machine-platform.ts';
import { fileSettings } from '../platform/machine/settings-file.ts';
import { refuseOrphans } from '../platform/machine/orphans.ts';
import { controlSocket } from '../platform/machine/state-folder.ts';
import { openStateFolder } from '../platform/machine/open-state-folder.ts';
import type { ApplicationPlace, Ending } from './application-place.ts';
import { leftPlace } from './left-place.ts';

/** The polling interval that clients should use, in ms. */
const PACE = 80;

export interface RunningApplication {
  status(): Status | undefined;
  onEvent(listener: (event: ControllerEvent) => void): () => void;
  /** Stops every process and reports each step to `progress`. Aborting `hurry` kills them. */
  end(progress: (text: string) => void, hurry: AbortSignal): Promise<void>;
  /** Resolves when the application has been stopped, or when its folder was moved or removed. */
  readonly ended: Promise<Ending>;
}

/** The machine platform of an application, locked for this process alone. */
interface HeldMachine {
  readonly platform: MachinePlatform;
  readonly lock: Lock;
  /** Releases the lock. The application's processes keep running. */
  release(): Promise<void>;
}

/**
 * Takes the application's lock and adopts its running processes. Returns undefined when another process holds the lock.
 */
async function holdMachine(
  place: Pick<ApplicationPlace, 'folder' | 'state' | 'shell'>,
): Promise<HeldMachine | undefined> {
  await openStateFolder(place.state);
  const lock = await tryLock(place.state.lock, place.shell['PATH'] ?? '');
  if (lock === undefined) return undefined;
  try {
    await claimStateFolder(place.state);
  } catch (error) {
    await lock.release();
    throw error;
  }
  const platform = new MachinePlatform(place);
  const release = async (): Promise<void> => {
    await platform.close();
    await lock.release();
  };
  try {
    await platform.open();
    return { platform, lock, release };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Becomes the controller of an application and starts bringing it up. Returns undefined when it already has a
 * controller.
 * @throws UserError when the file or the machine does not allow it, before anything has been started
 */
export async function runApplication(place: ApplicationPlace): Promise<RunningApplication | undefined> {
  const { app } = await loadApp(place.file, place.folder);
  await refuseOrphans(place.state);
  const machine = await holdMachine(place);
  if (machine === undefined) return undefined;
  try {
    await machine.platform.takeControl();
    const controller = new Controller(machine.platform, fileSettings(place.state));
    await controller.wishes.open();
    // Every `up` retries earlier failures immediately, without their backoff.
    await machine.platform.tryAgain();
    await controller.want(app);
    return await start({ controller, machine, place });
  } catch (error) {
    await machine.release();
    throw error;
  }
}

/** Returns what `up` would do now, without starting anything. Returns undefined when a controller holds the lock. */
export async function planApplication(
  place: ApplicationPlace,
): Promise<readonly NamedPhasePlan[] | undefined> {
  const { app } = await loadApp(place.file, place.folder);
  await refuseOrphans(place.state);
  const machine = await holdMachine(place);
  if (machine === undefined) return undefined;
  try {
    const controller = new Controller(machine.platform, fileSettings(place.state));
    await controller.wishes.open();
    return await controller.preview(app);
  } finally {
    await machine.release();
  }
}

/** Stops the processes that a dead controller has left behind. Returns undefined when a controller holds the lock. */
export async function endLeftovers(
  place: Pick<ApplicationPlace, 'folder' | 'state' | 'shell'>,
  progress: (text: string) => void,
  hurry: AbortSignal,
): Promise<true | undefined> {
  const machine = await holdMachine(place);
  if (machine === undefined) return undefined;
  try {
    await machine.platform.end(progress, hurry);
    return true;
  } finally {
    await machine.release();
  }
}

interface Parts {
  readonly controller: Controller<Awaited<ReturnType<MachinePlatform['prepare']>>>;
  readonly machine: HeldMachine;
  readonly place: ApplicationPlace;
}

async function start({ controller, machine, place }: Parts): Promise<RunningApplication> {
  const stopping = new AbortController();
  const { promise: ended, resolve: haveEnded } = Promise.withResolvers<Ending>();
  let ending: Promise<void> | undefined;
  const stop = (why: Ending, finish: () => Promise<void>): Promise<void> => {
    ending ??= (async () => {
      try {
        stopping.abort();
        await running;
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
  const control = controlOf({ controller, machine, place }, end);
  const listener = await listenForControl(controlSocket(place.state), control);
  const running = controller.run(stopping.signal);
  void leftPlace(place, machine.lock, stopping.signal).then(
    (why) => why && stop(why, () => Promise.resolve()),
  );
  return {
    status: () => controller.status(),
    onEvent: (listener) => controller.onEvent(listener),
    end,
    // It resolves only after the client that requested the stop has got its response.
    ended,
  };
}

function controlOf({ controller, machine, place }: Parts, end: RunningApplication['end']): MachineControl {
  const { platform } = machine;
  const statusAfter = async (change: Promise<void>): Promise<Status | undefined> => {
    await change;
    await controller.nextRound();
    return controller.status();
  };
  const wantFile = async (shell?: Readonly<Record<string, string>>): Promise<void> => {
    const { app } = await loadApp(place.file, place.folder);
    await platform.tryAgain();
    if (shell !== undefined) platform.useShell(shell);
    await controller.want(app);
  };
  return {
    pace: PACE,
    status: async (detail) => (detail === 'full' ? controller.fullStatus() : controller.status()),
    explain: (question) => controller.explain(question),
    scale: (counts) => statusAfter(controller.wishes.scale(counts)),
    restart: (service) => statusAfter(controller.wishes.restart(service)),
    migrate: () => statusAfter(wantFile()),
    apply: (shell) => statusAfter(wantFile(shell)),
    async preview(shell) {
      const { app } = await loadApp(place.file, place.folder);
      return platform.tryShell(shell, () => controller.preview(app));
    },
    end: () => end(() => undefined, new AbortController().signal),
  };
}
