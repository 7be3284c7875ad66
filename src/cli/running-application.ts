/**
 * The process that runs an application on this machine: controller, platform and control socket, wired
 * together. Used by `up` in the foreground and by `controller` behind `up --detach`.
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

/** How often it is worth asking how things are; ms. */
const PACE = 80;

export interface RunningApplication {
  status(): Status | undefined;
  onEvent(listener: (event: ControllerEvent) => void): () => void;
  /** Ends everything; what it says on the way goes to `progress`. Aborting `hurry` ends it by force. */
  end(progress: (text: string) => void, hurry: AbortSignal): Promise<void>;
  /** Resolves when everything has been ended, by whomever, or the controller can't go on in this place. */
  readonly ended: Promise<Ending>;
}

/** A machine's platform that this process alone drives, until it is released. */
interface HeldMachine {
  readonly platform: MachinePlatform;
  readonly lock: Lock;
  /** Lets go; what runs, runs on. */
  release(): Promise<void>;
}

/** Takes the application's lock and adopts what runs. Undefined when another process has the lock. */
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
 * Becomes the controller of an application and starts to bring it up. Undefined when another process is
 * its controller. @throws UserError when the file or the machine does not allow it; then nothing was started.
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
    // As in a running application, an `up` tries at once whatever failed before it.
    await machine.platform.tryAgain();
    await controller.want(app);
    return await start({ controller, machine, place });
  } catch (error) {
    await machine.release();
    throw error;
  }
}

/** What `up` would do now; starts nothing. Undefined when another process is the controller. */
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

/** Ends what a controller left behind that runs no more. Undefined when a controller is at work. */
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
        // Whatever could not be ended is left to the next `down`, which needs the lock. The socket's file
        // goes before that: after it another controller may have one there.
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
    // With the answer to whoever asked for the end.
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
