/** Brings an application up on this machine: starts or upgrades its controller, and has it load the file. */
import { existsSync } from 'node:fs';
import { OperationError, pollUntil } from '@holdfast/base';
import { patientLimit, type PatientLimit, type Sighting } from '@holdfast/base/liveness';
import type { LogLine, Target } from '@holdfast/client';
import type { NamedPhasePlan } from '@holdfast/engine';
import {
  longestRelease,
  sightingOf,
  type AppStatus,
  type MachineControl,
  type ReleaseReport,
} from '@holdfast/engine/status';
import { notesForMachine } from '@holdfast/spec';
import { dotenvClashes, loadApp } from '@holdfast/spec/parse';
import { openStateFolder } from '../platform/state/open-state-folder.ts';
import { refuseOrphans } from '../platform/processes/orphans.ts';
import { writeRecreateRequest } from '../platform/state/recreate-request.ts';
import { controlSocket, stateFolder } from '../platform/state/state-folder.ts';
import { updateSavedShell } from '../platform/systemd/saved-shell.ts';
import {
  controlClient,
  ControllerSilent,
  NotRunning,
  requireStillRunning,
  unlessGone,
} from './control-client.ts';
import type { LocalVersion } from './local-setup.ts';
import { followLogs, lastOutput } from './log-reader.ts';
import { runningMismatch } from './running-version.ts';
import { shellValues } from './shell-values.ts';
import { startController, type StartedController } from './start-controller.ts';
import { controllerPid, startThreads } from './start-threads.ts';

/** The polling interval for the controller, in ms. */
const POLL_INTERVAL = 80;
/** How long a controller that holds the lock may take to respond, in ms. */
const CONTROLLER_TIMEOUT = 15_000;
/** How long a start may take on top of what the file allows, in ms. */
const START_GRACE = 60_000;
/** A step may wait for `promote` or for traffic, so `up` follows a canary for this many ms beyond its steps. */
const CANARY_PATIENCE = 3_600_000;

interface Applied {
  /** The id of the release, if it is known. */
  readonly release?: string | undefined;
  /** The report of the release before this one. */
  readonly earlierReport?: ReleaseReport | undefined;
}

export class LocalApp {
  readonly pace = POLL_INTERVAL;
  readonly setup: LocalVersion;
  readonly #target: Target;
  /** Whether this command has replaced a controller that hung. */
  #hasReplaced = false;
  readonly #controllerPid: () => number | undefined;
  #started: StartedController | undefined;
  #latest: AppStatus | undefined;

  /** Loads the file, and warns of `.env` values that Holdfast's variables would hide and of keys without effect. @throws UserError */
  static async load(target: Target): Promise<LocalApp> {
    const { app, file, folder } = await loadApp(target.app, target.cwd);
    const state = stateFolder(folder);
    for (const clash of await dotenvClashes(app, folder)) target.notify(`warning: ${clash}`);
    for (const note of notesForMachine(app)) target.notify(`note: ${note}`);
    const lost = app.backup && (await (await import('./lost-secrets.ts')).lostSecretsWarning(state));
    if (lost !== undefined) target.notify(lost);
    return new LocalApp({ app, file, folder, state, shell: target.env }, target);
  }

  private constructor(setup: LocalVersion, target: Target) {
    this.setup = setup;
    this.#target = target;
    this.#controllerPid = controllerPid(setup.state);
  }

  /** How long it is worth waiting for an application that makes no progress, in ms. */
  get longestStall(): number {
    const { app } = this.setup;
    const hasCanary = app.services.some(({ rollout }) => rollout !== undefined);
    return START_GRACE + longestRelease(app) + (hasCanary ? CANARY_PATIENCE : 0);
  }

  /** Ends after `longestStall` without progress in the statuses that this object has returned. */
  startLimit(): PatientLimit {
    return patientLimit(this.longestStall, async () => ({
      ...sightingOf(this.#latest),
      ...(await this.#look()),
    }));
  }

  readonly #look = async (): Promise<Sighting> => ({
    threads: await startThreads(this.setup.state, [this.#controllerPid(), this.#started?.pid]),
  });

  get #control(): MachineControl {
    return controlClient(controlSocket(this.setup.state), this.#look);
  }

  /** Returns what `up` would do now, without changing anything. */
  async plan(recreates: boolean): Promise<readonly NamedPhasePlan[]> {
    const { planApplication } = await import('./locked-machine.ts');
    const phases = await planApplication(this.setup, recreates);
    if (phases !== undefined) return phases;
    const mismatch = await runningMismatch(this.setup.state);
    if (mismatch !== undefined)
      this.#target.notify(
        `warning: ${mismatch.found}; ${mismatch.remedy}. This plan is the running controller's, which may not know every key of the file.`,
      );
    return this.#control.preview(shellValues(this.setup), recreates);
  }

  /** Says whether the coming release has no overlap. Call it before a controller reads the file. */
  async requestRecreate(recreates: boolean): Promise<void> {
    const { state } = this.setup;
    // Without a state folder nothing runs that could overlap.
    if (existsSync(state.root)) await writeRecreateRequest(state, recreates);
  }

  /** Starts a controller in the background. Returns undefined when one is already running. */
  async start(): Promise<StartedController | undefined> {
    await refuseOrphans(this.setup.state);
    await openStateFolder(this.setup.state);
    if (await this.#isRunning()) return undefined;
    if (await updateSavedShell(this.setup.state, shellValues(this.setup)))
      this.#target.notify(
        'warning: this starts the application outside its systemd unit; use systemctl start instead',
      );
    this.#started = await startController(this.setup);
    return this.#started;
  }

  /**
   * Has the running controller load the file, replacing it first if it runs another build of Holdfast.
   * @param hasNewCode the release replaces every instance
   * @param recreates it has no overlap
   */
  async apply(hasNewCode: boolean, recreates: boolean): Promise<Applied> {
    await this.#untilRunning();
    const isNew = (await this.#upgradeController()) || this.#hasReplaced;
    if (isNew && !hasNewCode) return {};
    // A new controller may have used the request up for the file alone.
    if (isNew) await this.requestRecreate(recreates);
    const earlierReport = isNew ? undefined : (await this.status())?.lastRelease;
    // A new controller has just read the file, and must not run a migration command a second time.
    const options = { hasNewCode, retriesMigrations: !isNew };
    const status = await this.#control.apply(shellValues(this.setup), options).catch(requireStillRunning);
    await updateSavedShell(this.setup.state, shellValues(this.setup));
    return { release: status?.release, earlierReport };
  }

  /**
   * Returns undefined while a controller that was just started does not listen yet. Another controller's status does not
   * count, because a process that has yet to try the lock would start the application again after a `down`.
   */
  async startingStatus(started: StartedController): Promise<AppStatus | undefined> {
    const status = await this.#control.status().catch((error: unknown) => {
      if (error instanceof NotRunning) return undefined;
      throw error;
    });
    this.#latest = status === undefined || started.hasRival() ? undefined : status;
    return this.#latest;
  }

  /** @throws OperationError when the controller has exited */
  async status(): Promise<AppStatus | undefined> {
    this.#latest = await this.#control.status().catch(requireStillRunning);
    return this.#latest;
  }

  async lastLines(id: string, count: number): Promise<string[]> {
    return lastOutput(this.setup.state, id, count);
  }

  /** Calls `onLine` for the new output of every process except the controller, until `signal` is aborted. */
  followLogs(onLine: (line: LogLine) => void, signal: AbortSignal): Promise<void> {
    return followLogs(this.setup.state.logs, (id) => id !== 'controller', onLine, signal);
  }

  /** @returns whether this call has started the controller that runs now */
  async #upgradeController(): Promise<boolean> {
    const shell =
      (await runningMismatch(this.setup.state)) &&
      (await (await import('./replace-controller.ts')).stopOutdatedController(this.setup, this.#target));
    if (shell === 'restarted') return true;
    const started = shell && (await startController({ ...this.setup, shell }));
    if (started !== undefined) {
      this.#started = started;
      using limit = patientLimit(START_GRACE, this.#look);
      const signal = AbortSignal.any([started.gone, this.#target.interrupted, limit.signal]);
      await pollUntil(() => this.startingStatus(started), { interval: POLL_INTERVAL, signal });
      if (!started.gone.aborted) return true;
      if (!started.wasTaken()) {
        this.#target.notify(
          'warning: the services keep running without a controller until holdfast up succeeds',
        );
        throw await started.why();
      }
    }
    // Another `up` may be replacing the controller right now.
    await this.#untilRunning();
    return false;
  }

  async #untilRunning(): Promise<void> {
    using limit = patientLimit(CONTROLLER_TIMEOUT, this.#look);
    const signal = AbortSignal.any([this.#target.interrupted, limit.signal]);
    if (await pollUntil(() => this.#isRunning(), { interval: POLL_INTERVAL, signal })) return;
    throw new OperationError(
      `another controller holds the application but has not responded for ${CONTROLLER_TIMEOUT / 1000} s`,
    );
  }

  async #isRunning(): Promise<boolean> {
    const ask = async (): Promise<boolean> =>
      (await this.#control.status().then(() => true, unlessGone)) ?? false;
    return ask().catch(async (error: unknown) => {
      if (!(error instanceof ControllerSilent)) throw error;
      await this.#replaceIfHung();
      return ask();
    });
  }

  async #replaceIfHung(): Promise<void> {
    const { setup } = this;
    const { replaceHungController } = await import('./hung-controller.ts');
    const { successorShell } = await import('./replace-controller.ts');
    this.#hasReplaced ||= await replaceHungController({
      ...this.#target,
      state: setup.state,
      searchPath: setup.shell['PATH'] ?? '',
      successor: async (old) => {
        const shell = await successorShell(old, setup);
        await updateSavedShell(setup.state, shellValues(setup));
        return { ...setup, shell };
      },
    });
  }
}
