/**
 * The controller: observe, plan, apply, over and over. It is level-based: each round looks at how things
 * are and does what is due, so it can be killed at any moment and started again. What must outlive it is
 * in the settings and with the platform.
 */
import { defined } from '../app/defined.ts';
import { messageOf, UserError } from '../app/failure.ts';
import type { App } from '../app/model.ts';
import type { Observation } from '../platform/observation.ts';
import {
  PreparationOutdated,
  type Platform,
  type Prepared,
  type Settings,
  type SettingsStore,
} from '../platform/platform.ts';
import { describeStep, partOf, type AdmitStep, type MachineStep } from '../platform/step.ts';
import { askedService, requireWithinBounds } from '../scaling/asked-service.ts';
import type { Explanation } from '../routing/explain.ts';
import type { TableChange } from '../routing/table-history.ts';
import { closedWay } from './contract.ts';
import type { UserQuestion } from './control.ts';
import type { Desired } from './desired.ts';
import { explainedUser } from './explained-user.ts';
import { changesBetween, type ControllerEvent } from './events.ts';
import { firstSteps } from './first-steps.ts';
import { keptScale } from './kept-scale.ts';
import { withUsers } from './known-users.ts';
import { LoadScaling } from './load-scaling.ts';
import { PartsAtWork } from './parts-at-work.ts';
import { Pause } from './pause.ts';
import { isSettled, MACHINE_PHASES, plan, type NamedPhasePlan } from './plan.ts';
import { statusOf, withPins, type Status } from './status.ts';

/** Pauses between rounds in ms, when nothing asks for one: while things change, and at rest. */
const BUSY_INTERVAL = 100;
const IDLE_INTERVAL = 2_000;
/** How long after the last change rounds stay frequent; ms. */
const BUSY_FOR = 5_000;

/** A wish may change while it is planned for, and a step is for what it was planned for. */
interface Planned<P> {
  readonly wanted: P;
  readonly inForce: P | undefined;
}

export class Controller<P extends Prepared> {
  readonly #platform: Platform<P>;
  readonly #store: SettingsStore;
  readonly #listeners = new Set<(event: ControllerEvent) => void>();
  readonly #pause = new Pause();
  readonly #scaling = new LoadScaling();
  readonly #atWork = new PartsAtWork({
    failed: (part, error) => this.#failed(part, error),
    ended: () => this.#pause.end(),
  });
  #settings: Settings = { scale: {}, restarts: {} };
  #turn: Promise<void> = Promise.resolve();
  /** What the last plan is for. */
  #planned: Planned<P> | undefined;
  #wanted: P | undefined;
  #inForce: P | undefined;
  #observed: Observation | undefined;
  #phases: readonly NamedPhasePlan<AdmitStep | MachineStep>[] = [];
  #lastChange = 0;
  #roundWaiters: (() => void)[] = [];

  constructor(platform: Platform<P>, store: SettingsStore) {
    this.#platform = platform;
    this.#store = store;
  }

  /** Takes up what was in force. Call once, before anything else. */
  async open(): Promise<void> {
    this.#settings = await this.#store.load();
    const { inForce, restarts, contract } = this.#settings;
    if (inForce === undefined) return;
    try {
      this.#inForce = await this.#platform.prepare(inForce, restarts, { contract });
    } catch (error) {
      // What was in force needs something that is gone; the file decides alone, and says if it needs it too.
      if (!(error instanceof UserError)) throw error;
    }
  }

  /** Makes an application the wanted one. @throws UserError when it can't be had; then nothing changes. */
  async want(app: App): Promise<void> {
    await this.#inTurn(async () => {
      const wanted = await this.#platform.prepare(app, this.#settings.restarts);
      this.#requireWay(wanted);
      await this.#forgetScale(app);
      this.#wanted = wanted;
    });
  }

  /** Sets numbers of instances by service: all of them, or none when one is not possible. */
  async scale(counts: Readonly<Record<string, number>>): Promise<void> {
    await this.#inTurn(async () => {
      for (const [service, count] of Object.entries(counts))
        requireWithinBounds(this.#known().app, service, count);
      await this.#saveSettings({ ...this.#settings, scale: { ...this.#settings.scale, ...counts } });
    });
  }

  #requireWay(wanted: P): void {
    const desired = this.#desired();
    if (desired === undefined || this.#observed === undefined) return;
    const closed = closedWay(wanted, { desired, observed: this.#observed });
    if (closed !== undefined) throw new UserError(closed);
  }

  /** Replaces every instance of a service by a new one, a new one first. */
  async restart(service: string): Promise<void> {
    await this.#inTurn(async () => {
      const { name } = askedService(this.#known().app, service);
      const restarts = { ...this.#settings.restarts, [name]: (this.#settings.restarts[name] ?? 0) + 1 };
      const wanted = await this.#platform.prepare(this.#known().app, restarts);
      const inForce = this.#inForce && (await this.#prepareAgain(this.#inForce, restarts));
      await this.#saveSettings({ ...this.#settings, restarts });
      this.#wanted = wanted;
      this.#inForce = inForce;
    });
  }

  #prepareAgain(prepared: P, restarts: Settings['restarts']): Promise<P> {
    return this.#platform.prepare(prepared.app, restarts, { contract: prepared.contract, prepared });
  }

  /** Who owns this user and why. @throws UserError for a service that keeps no sessions. */
  async explain(question: UserQuestion): Promise<Explanation> {
    const { app } = this.#known();
    return explainedUser(question, { app, platform: this.#platform, observed: this.#observed });
  }

  status(): Status | undefined {
    const desired = this.#desired();
    if (desired === undefined || this.#observed === undefined) return undefined;
    const tables = this.#platform.tables();
    const atWork = this.#atWork.parts.some((part) => part !== 'contract');
    const history = (service: string): readonly TableChange[] => this.#platform.history(service);
    return statusOf({ desired, observed: this.#observed, phases: this.#phases, tables, history, atWork });
  }

  /** With the users that the router keeps at instances: to count them, it goes through all that it knows. */
  async fullStatus(): Promise<Status | undefined> {
    const status = this.status();
    if (status?.router.state !== 'ready') return status;
    const pinned = status.services.filter(({ stateful, copies }) => stateful && copies === undefined);
    const counts = pinned.map(async ({ name }) => [name, await this.#usersOf(name)] as const);
    return withPins(status, Object.fromEntries(await Promise.all(counts)));
  }

  /** By instance. Of a router that does not answer just now nothing is known: everything else goes on. */
  async #usersOf(service: string): Promise<Readonly<Record<string, number>>> {
    return this.#platform.pinsOf(service).catch(() => ({}));
  }

  onEvent(listener: (event: ControllerEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** What would be done first for an application as things are now, without doing any of it. */
  async preview(app: App): Promise<readonly NamedPhasePlan[]> {
    const wanted = await this.#platform.prepare(app, this.#settings.restarts);
    // A controller at work has just looked; looking for another application would disturb that.
    const observed = this.#observed ?? (await this.#platform.observe(wanted, this.#inForce));
    const desired = { wanted, scale: this.#settings.scale, ...defined({ inForce: this.#inForce }) };
    return firstSteps({ desired, observed, tables: this.#platform.tables() });
  }

  /** Resolves once a round that begins after this call has planned, so that `status` knows of what was asked. */
  async nextRound(): Promise<void> {
    const done = new Promise<void>((resolve) => this.#roundWaiters.push(resolve));
    this.#pause.end();
    await done;
  }

  /** Works until `signal` is aborted; then waits for the steps under way. */
  async run(signal: AbortSignal): Promise<void> {
    const wakeUp = (): void => this.#pause.end();
    const forget = this.#platform.onChange(wakeUp);
    signal.addEventListener('abort', wakeUp, { once: true });
    try {
      while (!signal.aborted) {
        await this.#round();
        await this.#pause.take(this.#isBusy() ? BUSY_INTERVAL : IDLE_INTERVAL);
      }
      await this.#atWork.rest();
    } finally {
      forget();
    }
  }

  async #round(): Promise<void> {
    const waiters = this.#roundWaiters.splice(0);
    this.#atWork.observe();
    try {
      await this.#look();
      const planned = this.#planned;
      if (planned !== undefined)
        for (const step of this.#phases.flatMap((phase) => phase.steps)) this.#begin(step, planned);
    } catch (error) {
      this.#emit('application', 'problem', messageOf(error));
    }
    for (const resolve of waiters) resolve();
  }

  async #look(): Promise<void> {
    const [wanted, inForce, desired] = [this.#wanted, this.#inForce, this.#desired()];
    if (wanted === undefined || desired === undefined) return;
    const seen = await this.#platform.observe(wanted, inForce);
    const observed = await withUsers(seen, desired, (service) => this.#usersOf(service));
    this.#planned = { wanted, inForce };
    for (const event of changesBetween(this.#observed, observed)) this.#tell(event);
    this.#observed = observed;
    this.#phases = plan(MACHINE_PHASES, { desired, observed, tables: this.#platform.tables() });
    this.#scaleByLoad(desired, observed);
  }

  #scaleByLoad(desired: Desired, observed: Observation): void {
    for (const [service, { count, reason }] of Object.entries(this.#scaling.follow(desired, observed))) {
      this.#emit(service, 'step', `have ${count} instances: ${reason}`);
      // Not waited for: a file that is being looked at may take a while.
      void this.scale({ [service]: count }).catch((error: unknown) => this.#failed(service, error));
    }
  }

  /** Starts a step, unless one of the same part is under way or has just failed. */
  #begin(step: AdmitStep | MachineStep, planned: Planned<P>): void {
    const part = partOf(step);
    if (!this.#atWork.mayBegin(part)) return;
    this.#emit(part, 'step', describeStep(step));
    const { wanted, inForce } = planned;
    this.#atWork.begin(part, () =>
      step.kind === 'admit' ? this.#admit(wanted) : this.#platform.apply(step, wanted, inForce),
    );
  }

  async #failed(part: string, error: unknown): Promise<void> {
    this.#emit(part, 'problem', messageOf(error));
    if (error instanceof PreparationOutdated) await this.#renew(part);
  }

  /** Prepares anew what is wanted and what is in force. What can't be had is told, and stays as it was. */
  async #renew(part: string): Promise<void> {
    const { restarts } = this.#settings;
    const renewed = this.#inTurn(async () => {
      const inForce = this.#inForce && (await this.#prepareAgain(this.#inForce, restarts));
      const wanted = this.#wanted && (await this.#platform.prepare(this.#wanted.app, restarts));
      [this.#inForce, this.#wanted] = [inForce, wanted];
    });
    await renewed.catch((error: unknown) => this.#emit(part, 'problem', messageOf(error)));
  }

  /** Another wish may have come since: its own migrations have to be looked at first. */
  async #admit(wanted: P): Promise<void> {
    await this.#inTurn(async () => {
      if (this.#wanted !== wanted) return;
      const { contract: _, ...settings } = this.#settings;
      await this.#saveSettings({
        ...settings,
        inForce: wanted.app,
        ...defined({ contract: wanted.contract }),
      });
      this.#inForce = wanted;
    });
  }

  async #forgetScale(app: App): Promise<void> {
    const scale = keptScale(this.#settings, app);
    if (Object.keys(scale).length !== Object.keys(this.#settings.scale).length)
      await this.#saveSettings({ ...this.#settings, scale });
  }

  async #saveSettings(settings: Settings): Promise<void> {
    await this.#store.save(settings);
    this.#settings = settings;
  }

  /** Wishes are taken one after the other: each builds on what the one before has left. */
  async #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work);
    this.#turn = done.catch(() => undefined);
    await done;
    this.#pause.end();
  }

  #desired(): Desired | undefined {
    if (this.#wanted === undefined) return undefined;
    return {
      wanted: this.#wanted,
      scale: this.#settings.scale,
      ...defined({ inForce: this.#inForce }),
    };
  }

  #known(): P {
    if (this.#wanted === undefined)
      throw new UserError('the application is still starting; try again in a moment');
    return this.#wanted;
  }

  #emit(part: string, kind: ControllerEvent['kind'], text: string): void {
    this.#tell({ at: Date.now(), part, kind, text });
  }

  #tell(event: ControllerEvent): void {
    this.#lastChange = event.at;
    for (const listener of this.#listeners) listener(event);
  }

  #isBusy(): boolean {
    return !isSettled(this.#phases) && Date.now() - this.#lastChange < BUSY_FOR;
  }
}
