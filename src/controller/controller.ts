/**
 * The controller of a machine works in rounds: it observes, plans, and begins the steps that are due. A round depends only
 * on what it observes, so the controller can be killed at any moment and started again. The settings and the platform keep
 * everything that the next controller needs.
 */
import { messageOf, UserError } from '../base/errors.ts';
import type { App } from '../app/model.ts';
import type { Observation } from '../platform/observation.ts';
import {
  PreparationOutdated,
  type Platform,
  type Prepared,
  type SettingsStore,
} from '../platform/platform.ts';
import { describeStep, partOf, type AdmitStep, type MachineStep, type ScaleStep } from '../platform/step.ts';
import type { Explanation, UserQuestion } from '../routing/explain.ts';
import type { TableChange } from '../routing/table-history.ts';
import { closedWay } from './contract.ts';
import { explainedUser } from './explained-user.ts';
import { changesBetween, type ControllerEvent } from './events.ts';
import { firstSteps } from './first-steps.ts';
import { withUsers } from './known-users.ts';
import { LoadScaling } from './load-scaling.ts';
import { PartsAtWork } from './parts-at-work.ts';
import { Pause } from './pause.ts';
import { isSettled, MACHINE_PHASES, type NamedPhasePlan } from './plan.ts';
import { planRound } from './round.ts';
import { statusOf, withPins, type Status } from './status.ts';
import { Wishes, type MachineDesired } from './wishes.ts';

/** The longest pause between two rounds while things change, and at rest; ms. */
const BUSY_INTERVAL = 100;
const IDLE_INTERVAL = 2_000;
/** How long after the last change rounds stay frequent; ms. */
const BUSY_FOR = 5_000;

export class Controller<P extends Prepared> {
  readonly wishes: Wishes<P>;
  readonly #platform: Platform<P>;
  readonly #listeners = new Set<(event: ControllerEvent) => void>();
  readonly #pause = new Pause();
  readonly #scaling = new LoadScaling();
  readonly #atWork = new PartsAtWork({
    failed: (part, error) => this.#failed(part, error),
    ended: () => this.#pause.end(),
  });
  #observed: Observation | undefined;
  #phases: readonly NamedPhasePlan<AdmitStep | MachineStep>[] = [];
  #lastChange = 0;
  #roundWaiters: (() => void)[] = [];

  constructor(platform: Platform<P>, store: SettingsStore) {
    this.#platform = platform;
    this.wishes = new Wishes(platform, store, () => this.#pause.end());
  }

  /** Makes an application the wanted one. @throws UserError when that is not possible; then nothing changes. */
  async want(app: App): Promise<void> {
    await this.wishes.want(app, (wanted) => {
      const [desired, observed] = [this.wishes.desired, this.#observed];
      const closed = desired && observed && closedWay(wanted, { desired, observed });
      if (closed !== undefined) throw new UserError(closed);
    });
  }

  /** Who owns this user and why. @throws UserError for a service that keeps no sessions. */
  async explain(question: UserQuestion): Promise<Explanation> {
    const { app } = this.wishes;
    return explainedUser(question, { app, platform: this.#platform, observed: this.#observed });
  }

  status(): Status | undefined {
    const { desired } = this.wishes;
    if (desired === undefined || this.#observed === undefined) return undefined;
    const tables = this.#platform.tables();
    const atWork = this.#atWork.parts.some((part) => part !== 'contract');
    const history = (service: string): readonly TableChange[] => this.#platform.history(service);
    return statusOf({ desired, observed: this.#observed, phases: this.#phases, tables, history, atWork });
  }

  /** The status with the number of pinned users. This is slower, because the router reads all pins to count them. */
  async fullStatus(): Promise<Status | undefined> {
    const status = this.status();
    if (status?.router.state !== 'ready') return status;
    const pinned = status.services.filter(({ stateful, copies }) => stateful && copies === undefined);
    const counts = pinned.map(async ({ name }) => [name, await this.#usersOf(name)] as const);
    return withPins(status, Object.fromEntries(await Promise.all(counts)));
  }

  /** Pinned users by instance; empty while the router does not answer. */
  async #usersOf(service: string): Promise<Readonly<Record<string, number>>> {
    return this.#platform.pinsOf(service).catch(() => ({}));
  }

  onEvent(listener: (event: ControllerEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The first steps that an application would need now. Nothing is carried out. */
  async preview(app: App): Promise<readonly NamedPhasePlan[]> {
    const desired = this.wishes.desiredWith(await this.wishes.prepare(app));
    // An observation for another application would disturb a controller that is at work, so its last one is used.
    const observed = this.#observed ?? (await this.#platform.observe(desired.wanted, desired.inForce));
    return firstSteps({ desired, observed, tables: this.#platform.tables() });
  }

  /** Resolves once a round that begins after this call has planned, so that `status` shows the last change. */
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
      // The user may change a wish during the round. The steps are for the wish that they were planned for.
      const { desired } = this.wishes;
      if (desired !== undefined) await this.#planAndBegin(desired);
    } catch (error) {
      this.#emit('application', 'problem', messageOf(error));
    }
    for (const resolve of waiters) resolve();
  }

  async #planAndBegin(desired: MachineDesired<P>): Promise<void> {
    const platform: Pick<Platform<P>, 'observe' | 'tables'> = {
      observe: async (wanted, inForce) =>
        withUsers(await this.#platform.observe(wanted, inForce), desired, (service) =>
          this.#usersOf(service),
        ),
      tables: () => this.#platform.tables(),
    };
    const round = await planRound(desired, { platform, phases: MACHINE_PHASES, scaling: this.#scaling });
    for (const event of changesBetween(this.#observed, round.observed)) this.#tell(event);
    this.#observed = round.observed;
    this.#phases = round.phases;
    for (const step of round.steps)
      if (step.kind === 'scale-service') this.#scale(step);
      else this.#begin(step, desired);
  }

  /** The round does not wait for this, because a new file may be being prepared, which takes a while. */
  #scale(step: ScaleStep): void {
    const { service, count } = step;
    this.#emit(service, 'step', describeStep(step));
    void this.wishes.scale({ [service]: count }).catch((error: unknown) => this.#failed(service, error));
  }

  /** Starts a step, unless one of the same part is under way or has just failed. */
  #begin(step: AdmitStep | MachineStep, { wanted, inForce }: MachineDesired<P>): void {
    const part = partOf(step);
    if (!this.#atWork.mayBegin(part)) return;
    this.#emit(part, 'step', describeStep(step));
    this.#atWork.begin(part, () =>
      step.kind === 'admit' ? this.wishes.admit(wanted) : this.#platform.apply(step, wanted, inForce),
    );
  }

  async #failed(part: string, error: unknown): Promise<void> {
    this.#emit(part, 'problem', messageOf(error));
    if (!(error instanceof PreparationOutdated)) return;
    await this.wishes.renew().catch((cause: unknown) => this.#emit(part, 'problem', messageOf(cause)));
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
