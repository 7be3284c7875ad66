/**
 * The reconcile loop on a machine: it observes, plans, and starts the steps that are due. A reconciliation depends only
 * on what it observes, so the controller can be killed and restarted at any moment. The settings and the platform store
 * everything that the next controller needs.
 */
import { defined, messageOf, shortDigest, untilTick, UserError } from '@holdfast/base';
import { LoopProgress } from '@holdfast/base/liveness';
import {
  downgradeBlocker,
  isSettled,
  jobVersion,
  MACHINE_PHASES,
  observeAndPlan,
  statusOf,
  withStickySessions,
  type Desired,
  type NamedPhasePlan,
  type PhaseInput,
} from '@holdfast/engine';
import {
  componentOfStep,
  describeStep,
  isReleaseStep,
  ResolvedAppOutdated,
  servingOf,
  withServing,
  type ControllerStateStore,
  type MachineStep,
  type Observation,
  type Platform,
  type ReleaseStep,
  type ResolvedApp,
  type ScaleStep,
} from '@holdfast/engine/platform';
import { PROCESSES, type AppStatus } from '@holdfast/engine/status';
import { CanaryWatch, LoadScaling, ReconcileCounts, ReleaseWatch } from '@holdfast/engine/watchers';
import type { ExplainRequest, Explanation, TableChange } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import { isJobId } from '@holdfast/spec/jobs';
import { DesiredStore, type ReleaseOptions } from './desired-store.ts';
import { changesBetween, type ControllerEvent } from './events.ts';
import { explainOnMachine } from './explain.ts';
import { RunningSteps } from './running-steps.ts';
import { withUsers } from './user-counts.ts';
import { CodeWatch, RECOVERY } from './code-watch.ts';
import { firstSteps } from './first-steps.ts';

/** The longest pause between two reconciliations, during a change and at rest, in ms. */
const BUSY_INTERVAL = 100;
const IDLE_INTERVAL = 2_000;
/** How long the loop stays fast after the last event, in ms. */
const BUSY_FOR = 5_000;
/** Once a reconciliation has run for this many ms, the status counts as stale. A router that hangs delays one by 5 s. */
const STALLED_AFTER = 12_000;

type PlannedStep = ReleaseStep | MachineStep;

/**
 * The interruptible pause between two reconciliations. Calling `end` before `take` skips the next pause, so no wake-up
 * is lost.
 */
class Pause {
  #end: (() => void) | undefined;
  #isOver = false;

  end(): void {
    this.#isOver = true;
    this.#end?.();
  }

  /** Resolves after `ms`, or when `end` is called. */
  async take(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      if (this.#isOver) return resolve();
      const timer = setTimeout(resolve, ms);
      this.#end = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#end = undefined;
    this.#isOver = false;
  }
}

export class Controller<P extends ResolvedApp> {
  readonly store: DesiredStore<P>;
  readonly reconciles = new ReconcileCounts();
  readonly progress = new LoopProgress(STALLED_AFTER);
  /** Called after each reconciliation, whether or not it has failed. */
  onRound: (() => void) | undefined;
  /** Called after each reconciliation that has observed the application. */
  afterRound: (() => void) | undefined;
  notifyStatus: AppStatus['notify'];
  /** Set while the controller's own watchdog does not respond. */
  watchdogProblem: string | undefined;
  readonly #platform: Platform<P>;
  readonly #listeners = new Set<(event: ControllerEvent) => void>();
  readonly #pause = new Pause();
  readonly #scaling = new LoadScaling();
  readonly #canaries = new CanaryWatch();
  readonly #releases = new ReleaseWatch();
  readonly #code: CodeWatch;
  readonly #atWork = new RunningSteps({
    failed: (part, error) => this.#failed(part, error),
    ended: () => this.#pause.end(),
  });
  #planned: Desired<P> | undefined;
  #observed: Observation | undefined;
  #phases: readonly NamedPhasePlan<PlannedStep>[] = [];
  #evidence: PhaseInput['evidence'];
  #lastRelease: AppStatus['lastRelease'];
  #lastChange = 0;
  #roundWaiters: (() => void)[] = [];

  constructor(platform: Platform<P>, store: ControllerStateStore) {
    this.#platform = platform;
    this.store = new DesiredStore(platform, store, () => this.#pause.end());
    this.#code = new CodeWatch(platform, () => this.#pause.end());
  }

  /**
   * Sets the desired version.
   * @throws UserError when it is not acceptable, in which case nothing changes
   */
  async want(
    app: App,
    { onAccepted, ...options }: ReleaseOptions & { readonly onAccepted?: () => void } = {},
  ): Promise<void> {
    const check = (latest: P): void => {
      const desired = this.store.desired;
      const observed = this.#observed;
      const closed = desired && observed && downgradeBlocker(latest, { desired, observed });
      if (closed !== undefined) throw new UserError(closed);
      onAccepted?.();
    };
    await this.store.want(app, check, options);
  }

  /**
   * Explains which instance owns a user.
   * @throws UserError for a stateless service
   */
  async explain(question: ExplainRequest): Promise<Explanation> {
    const { app } = this.store;
    return explainOnMachine(question, { app, platform: this.#platform, observed: this.#observed });
  }

  status(): AppStatus | undefined {
    const { desired } = this.store;
    if (desired === undefined || this.#observed === undefined) return undefined;
    const tables = this.#platform.tables();
    const atWork = this.#atWork.parts.some((part) => part !== 'contract' && !isJobId(part));
    const history = (service: string): readonly TableChange[] => this.#platform.history(service);
    const status = statusOf({
      desired,
      observed: this.#observed,
      phases: this.#phases,
      evidence: this.#evidence,
      lastRelease: this.#lastRelease,
      tables,
      history,
      // The phases describe the state that they were planned for.
      atWork: atWork || this.#planned?.latest !== desired.latest || this.#planned.active !== desired.active,
    });
    const { app, restarts, migrationSet } = desired.latest;
    const problem = desired.refused && `the release was rolled back: ${desired.refused}\n${RECOVERY}`;
    return {
      ...status,
      release: shortDigest(JSON.stringify([app, restarts, migrationSet])),
      ...defined({ problem, notify: app.notify && this.notifyStatus }),
    };
  }

  /** Returns the status with sticky session counts. This is slower, because the router reads its whole stick table. */
  async fullStatus(): Promise<AppStatus | undefined> {
    const status = this.status();
    if (status?.router.state !== 'ready') return status;
    const pinned = status.services.filter(({ stateful, copies }) => stateful && copies === undefined);
    const counts = pinned.map(async ({ name }) => [name, await this.#usersOf(name)] as const);
    return withStickySessions(status, Object.fromEntries(await Promise.all(counts)));
  }

  /** Returns the sticky sessions by instance, or nothing while the router does not respond. */
  async #usersOf(service: string): Promise<Readonly<Record<string, number>>> {
    return this.#platform.pinsOf(service).catch(() => ({}));
  }

  onEvent(listener: (event: ControllerEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the first steps that this version would need, without carrying them out. */
  async preview(app: App, recreates = false): Promise<readonly NamedPhasePlan[]> {
    const recreateRequests = recreates ? { release: 'preview' } : undefined;
    const desired = { ...this.store.desiredWith(await this.store.prepare(app)), recreateRequests };
    // Observing for another version would disturb a running controller, so its last observation is used.
    const observed = this.#observed ?? (await this.#platform.observe(desired.latest, desired.active));
    return firstSteps({ desired, observed, tables: this.#platform.tables() });
  }

  /** Returns the version from which a job starts now. */
  jobVersion(): P | undefined {
    const { desired } = this.store;
    const observed = this.#observed;
    return observed && desired?.[jobVersion({ desired, observed })];
  }

  /**
   * Resolves once a reconciliation that starts after this call has planned, so that `status` reflects the last change.
   */
  async nextRound(): Promise<void> {
    const done = new Promise<void>((resolve) => this.#roundWaiters.push(resolve));
    this.#pause.end();
    await done;
  }

  /** Reconciles until `signal` is aborted, and then waits for the steps in progress. */
  async run(signal: AbortSignal): Promise<void> {
    const wakeUp = (): void => this.#pause.end();
    const forget = this.#platform.onChange(wakeUp);
    signal.addEventListener('abort', wakeUp, { once: true });
    try {
      while (!signal.aborted) {
        await this.progress.track(() => this.#round());
        this.onRound?.();
        await this.#pause.take(this.#isBusy() ? BUSY_INTERVAL : untilTick(IDLE_INTERVAL));
      }
      await this.#atWork.rest();
    } finally {
      forget();
    }
  }

  async #round(): Promise<void> {
    const waiters = this.#roundWaiters.splice(0);
    const started = performance.now();
    this.#atWork.observe();
    try {
      // The desired state can change during the reconciliation. Steps must use the one that they were planned for.
      const { desired } = this.store;
      if (desired !== undefined) await this.#planAndBegin(desired);
    } catch (error) {
      this.reconciles.addError();
      this.report('application', 'problem', messageOf(error));
    }
    this.reconciles.add(performance.now() - started);
    for (const resolve of waiters) resolve();
  }

  async #planAndBegin(desired: Desired<P>): Promise<void> {
    const platform: Pick<Platform<P>, 'observe' | 'tables' | 'versionProbes'> = {
      observe: async (latest, active) => {
        const served = active && withServing(active, servingOf(desired));
        const seen = await this.#platform.observe(latest, served, desired.accepted);
        const lacksCode = this.#code.observe(desired, this.store.loadedAt);
        return withUsers({ ...this.#withWatchdog(seen), lacksCode }, desired, (service) =>
          this.#usersOf(service),
        );
      },
      versionProbes: (active) => this.#platform.versionProbes?.(active),
      tables: () => this.#platform.tables(),
    };
    const round = await observeAndPlan(desired, {
      platform,
      phases: MACHINE_PHASES,
      scaling: this.#scaling,
      canaries: this.#canaries,
      releases: this.#releases,
    });
    for (const event of changesBetween(this.#observed, round.observed)) this.#notify(event);
    this.#planned = desired;
    this.#observed = round.observed;
    this.#phases = round.phases;
    this.#evidence = round.evidence;
    this.#lastRelease = round.lastRelease;
    for (const step of round.steps)
      if (step.kind === 'scale-service') this.#scale(step);
      else this.#begin(step, desired, round.observed);
    this.afterRound?.();
  }

  #withWatchdog(seen: Observation): Observation {
    const reason = this.watchdogProblem;
    if (reason === undefined) return seen;
    const own = { part: 'watchdog', component: PROCESSES.watchdog.component, reason };
    return { ...seen, unresponsive: [...(seen.unresponsive ?? []), own] };
  }

  /** The reconciliation does not wait for this, because it may be queued behind the slow preparation of a new file. */
  #scale(step: ScaleStep): void {
    const { service, count } = step;
    this.report(service, 'step', describeStep(step));
    void this.store.scale({ [service]: count }).catch((error: unknown) => this.#failed(service, error));
  }

  /** Starts a step, unless the same component has one in progress or has just failed one. */
  #begin(step: PlannedStep, desired: Desired<P>, observed: Observation): void {
    if (step.kind === 'migrate' && desired.latest !== this.store.desired?.latest) return;
    const part = componentOfStep(step);
    if (!this.#atWork.mayBegin(part)) return;
    this.report(part, 'step', describeStep(step));
    this.#atWork.begin(part, () => this.#apply(step, desired, observed));
  }

  async #apply(step: PlannedStep, desired: Desired<P>, observed: Observation): Promise<void> {
    if (isReleaseStep(step)) return this.store.advance(step, desired, observed);
    const { latest, active, accepted } = desired;
    if (step.kind === 'start-job') return this.#platform.apply(step, latest, this.jobVersion());
    if (accepted !== undefined && step.kind === 'start-instance' && step.revision !== undefined) {
      const templates = { ...accepted.templates, [step.service]: step.revision };
      return this.#platform.apply(step, latest, { ...accepted, templates });
    }
    return this.#platform.apply(step, latest, active && withServing(active, servingOf(desired)));
  }

  async #failed(part: string, error: unknown): Promise<void> {
    this.reconciles.addError();
    this.report(part, 'problem', messageOf(error));
    if (!(error instanceof ResolvedAppOutdated)) return;
    await this.store.renew().catch((cause: unknown) => this.report(part, 'problem', messageOf(cause)));
  }

  report(part: string, kind: ControllerEvent['kind'], text: string): void {
    this.#notify({ at: Date.now(), part, kind, text });
  }

  #notify(event: ControllerEvent): void {
    this.#lastChange = event.at;
    for (const listener of this.#listeners) listener(event);
  }

  #isBusy(): boolean {
    return !isSettled(this.#phases) && Date.now() - this.#lastChange < BUSY_FOR;
  }
}
