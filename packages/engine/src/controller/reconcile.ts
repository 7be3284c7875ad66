/**
 * Reconciles one application on a cluster, carrying out its steps in order. It uses only what is stored in the cluster,
 * so it can be interrupted anywhere and repeated by any controller. When nothing has changed it writes nothing.
 */
import { randomUUID } from 'node:crypto';
import { defined, UserError } from '@holdfast/base';
import type { OwnerTable, TableChange } from '@holdfast/router/tables';
import type { App } from '@holdfast/spec';
import type { Observation } from '../platform/observation.ts';
import {
  SecretIsMissing,
  StepRefused,
  type ResolvedApp,
  type ControllerState,
  type ControllerStateStore,
  type VersionProbes,
} from '../platform/platform.ts';
import type { Status } from '../platform/status.ts';
import { componentOfStep, type ClusterStep, type Upkeep } from '../platform/step.ts';
import { scalesByTraffic } from '../scaling/load.ts';
import type { Desired } from './desired.ts';
import type { HealthFacts } from './health-conditions.ts';
import type { LoadScaling } from './load-scaling.ts';
import { observeAndPlan } from './observe-and-plan.ts';
import { isUpToDate } from './phases/objects.ts';
import { CLUSTER_PHASES } from './plan.ts';
import { statusOf } from './status.ts';
import { unreadyInstances } from './unready-instances.ts';
import type { CanaryWatch } from './canary/watch.ts';
import type { ReleaseWatch } from './release-report/watch.ts';
import { isReleaseStep, nextState, releaseStateOf, type ReleaseStep } from '../release/state.ts';

/** What a reconciliation needs from the cluster. */
export interface ReconcilePlatform<P extends ResolvedApp> {
  /** @throws UserError when the application refers to something that the cluster lacks */
  prepare(app: App): P;
  observe(desired: P, active: P | undefined): Promise<Observation>;
  /**
   * Confirms that the desired and active versions are still those that the plan was made for.
   * @throws when they are not
   */
  confirm(): Promise<void>;
  apply(step: ClusterStep, desired: P, active: P | undefined): Promise<void>;
  versionProbes?(): VersionProbes | undefined;
  tables(): Readonly<Record<string, OwnerTable>>;
  /** Returns the changes of a service's owner table, newest first. */
  history(service: string): readonly TableChange[];
}

export interface ReconcileInput<P extends ResolvedApp> {
  readonly platform: ReconcilePlatform<P>;
  readonly store: ControllerStateStore;
  /** The desired version, or the reason why the spec is invalid. */
  readonly latest: App | UserError;
  readonly upkeep?: Upkeep;
  /** Called for a denied upkeep step. */
  readonly warn?: (text: string) => void;
  /** The state that is kept between reconciliations. */
  readonly scaling: LoadScaling;
  readonly canaries?: CanaryWatch | undefined;
  readonly releases?: ReleaseWatch | undefined;
  /** Checked before each step. It is false once this controller no longer leads. */
  readonly mayAct: () => boolean;
  /** Called before each step. */
  readonly tell: (step: ReleaseStep | ClusterStep) => void;
  /** Called after each completed step, even if the reconciliation fails later. */
  readonly done: (step: ReleaseStep | ClusterStep) => void;
}

export interface ReconcileResult extends HealthFacts {
  /** Undefined when there is no usable version at all. */
  readonly status?: Status;
  /** Why the desired version cannot be used. The active version keeps running. */
  readonly problem?: string;
  /** The only cause of `problem` is a missing or incomplete Secret of the user's. */
  readonly lacksSecret?: boolean;
  /** Why the desired version was rolled back. */
  readonly refused?: string;
  /** Services that did not become ready in time, with no version to roll back to. */
  readonly stuck?: string;
  /** The pods that the application waits for, and that Kubernetes keeps refusing. */
  readonly refusedPods?: string;
  /** Instances that have been unready for too long, with their causes. */
  readonly unready?: string;
  /** What the API server has denied. All other steps were carried out. */
  readonly denied?: string;
  /** The notification settings of the desired version. */
  readonly notify?: App['notify'];
  /** An instance is draining, and no watch reports its remaining users. */
  readonly leaving: boolean;
  /** Instance counts follow the load, which no watch reports. */
  readonly followsLoad?: true;
  /** Only the routers have yet to catch up, which no watch reports. */
  readonly awaitsRouters: boolean;
}

/** @throws the platform's error when a step fails; the caller must then reconcile again */
export async function reconcile<P extends ResolvedApp>(input: ReconcileInput<P>): Promise<ReconcileResult> {
  const { platform, store, scaling, canaries, releases } = input;
  await keepUp(input);
  const settings = await store.load();
  const { desired, ...wrong } = prepared(input, settings);
  const known = { ...wrong, ...defined({ refused: settings.refused }) };
  if (desired === undefined) return { leaving: false, awaitsRouters: false, ...known };
  const round = await observeAndPlan(desired, {
    platform,
    phases: CLUSTER_PHASES,
    scaling,
    canaries,
    releases,
  });
  const { observed, steps } = round;
  const status = statusOf({ ...round, history: (service) => platform.history(service), atWork: false });
  const denied = await carryOut(steps, { ...input, settings, desired, observed });
  const problem = known.problem ?? preflightRefusal(observed);
  return {
    status: problem === undefined ? status : { ...status, state: 'failing' },
    leaving: observed.instances.some(({ state }) => state === 'leaving'),
    ...(desired.active?.app.services.some(scalesByTraffic) === true ? { followsLoad: true } : {}),
    awaitsRouters: steps.length === 0 && (observed.router.lacks ?? []).length > 0,
    ...known,
    ...defined({
      problem,
      denied,
      notify: desired.latest.app.notify,
      volumeProblem: status.volumeProblem,
      scaling: observed.scaling,
    }),
    ...defined({ contract: status.migrations.contract, outlook: observed.database.outlook }),
    ...defined({ redundancy: observed.redundancy, database: status.database, backup: status.backup }),
    // A release that is being rolled back no longer counts as stuck.
    ...(steps.some(({ kind }) => kind === 'roll-back')
      ? {}
      : defined({
          stuck: stuckServices(desired, observed),
          unready: unreadyInstances(desired, observed),
          refusedPods: awaitedPods(status, observed),
        })),
  };
}

/** A quota or policy may deny a step. Its object is then stale, which must not block the rest of the application. */
async function keepUp({
  upkeep,
  mayAct,
  warn,
}: Pick<ReconcileInput<ResolvedApp>, 'upkeep' | 'mayAct' | 'warn'>): Promise<void> {
  if (upkeep === undefined) return;
  const denied = new Set<string>();
  for (const step of upkeep.steps) {
    if (denied.has(step.part) || !mayAct()) continue;
    const refusal = await refusalOf(upkeep.apply(step));
    if (refusal === undefined) continue;
    denied.add(step.part);
    warn?.(refusal);
  }
}

/** The preflight Job finds mistakes in the spec that only a real MariaDB can see. */
function preflightRefusal({ database: { trial } }: Observation): string | undefined {
  return trial?.state === 'refused' ? trial.problem : undefined;
}

type PlannedStep = ReleaseStep | ClusterStep;

interface Work<P extends ResolvedApp> extends ReconcileInput<P> {
  readonly settings: ControllerState;
  readonly observed: Observation;
  readonly desired: Desired<P>;
}

/**
 * Carries out the steps. After a denied step, the rest of that component's steps are skipped.
 * @returns the denials
 */
async function carryOut<P extends ResolvedApp>(
  steps: readonly PlannedStep[],
  { platform, store, settings, desired, observed, mayAct, tell, done }: Work<P>,
): Promise<string | undefined> {
  if (steps.length === 0 || !mayAct()) return undefined;
  await platform.confirm();
  const denied = new Map<string, string>();
  for (const step of steps) {
    if (denied.has(componentOfStep(step))) continue;
    if (!mayAct()) break;
    tell(step);
    if (isReleaseStep(step)) {
      // The remaining steps were planned for the old state, so the next reconciliation plans them again.
      await store.save(settingsAfter(step, settings, desired, observed));
      done(step);
      break;
    }
    await noteContract(step, settings, store);
    const refusal = await refusalOf(platform.apply(step, desired.latest, desired.active));
    if (refusal === undefined) done(step);
    else denied.set(componentOfStep(step), refusal);
  }
  return denied.size === 0 ? undefined : [...denied.values()].join('\n');
}

/**
 * The contract is recorded in the same object as the active version, so only one of a contract and a concurrent release
 * can be saved.
 */
async function noteContract(
  step: ClusterStep,
  settings: ControllerState,
  store: ControllerStateStore,
): Promise<void> {
  if (step.kind === 'contract' && settings.contracting !== step.set)
    await store.save({ ...settings, contracting: step.set });
}

/**
 * On the first deployment, instances start before their migrations are applied and wait for them. That time does not
 * count.
 */
function stuckServices({ active, latest }: Desired, observed: Observation): string | undefined {
  const { rollouts = {}, instances, now } = observed;
  // The instances of the version that is about to be replaced must not make its corrected successor count as failed.
  const services = (active?.app.services ?? []).filter(
    ({ name }) => active?.templates[name] === latest.templates[name] && isUpToDate(name, observed),
  );
  const words = services.flatMap(({ name, health }) => {
    const { state, problem = 'it does not become ready' } = rollouts[name] ?? {};
    const hasJustBegun = instances.some(
      (instance) => instance.service === name && now - (instance.runsSince ?? -Infinity) < health.start,
    );
    return state === 'stuck' && !hasJustBegun ? [`${name}: ${problem}`] : [];
  });
  return words.length === 0 ? undefined : words.join('; ');
}

function awaitedPods({ waiting }: Status, observed: Observation): string | undefined {
  const words = (observed.refusedPods ?? [])
    .filter(
      ({ part, isLasting }) =>
        isLasting && waiting.some((one) => one.part === part) && isUpToDate(part, observed),
    )
    .map(({ part, reason }) => `${part}: ${reason}`);
  return words.length === 0 ? undefined : words.join('\n');
}

/** Returns the message of a denied step, so that it does not block other components. */
async function refusalOf(applied: Promise<void>): Promise<string | undefined> {
  try {
    await applied;
    return undefined;
  } catch (error) {
    if (error instanceof StepRefused) return error.message;
    throw error;
  }
}

interface PreparedVersions<P extends ResolvedApp> {
  readonly desired?: Desired<P>;
  readonly problem?: string;
  readonly lacksSecret?: boolean;
}

/** If the spec is unusable, the active version also serves as the desired one. */
function prepared<P extends ResolvedApp>(
  { platform, latest: app }: ReconcileInput<P>,
  settings: ControllerState,
): PreparedVersions<P> {
  const attempted = app instanceof UserError ? app : attempt(platform, app);
  const active = usable(platform, settings.active);
  const desired = attempted instanceof UserError ? active : attempted;
  const problem =
    attempted instanceof UserError
      ? { problem: attempted.message, lacksSecret: attempted instanceof SecretIsMissing }
      : {};
  if (desired === undefined) return problem;
  const { scale, rolloutRequests } = settings;
  // The request is meant for the desired version, and must not be used up by the one that stands in for it.
  const recreateRequests =
    attempted instanceof UserError
      ? { restarts: settings.recreateRequests?.restarts }
      : settings.recreateRequests;
  const state = { ...releaseStateOf(settings), active, accepted: usable(platform, settings.accepted) };
  return { desired: { ...state, latest: desired, scale, rolloutRequests, recreateRequests }, ...problem };
}

/**
 * Returns undefined for a stored version that can no longer be prepared. If the desired version has the same problem,
 * it reports it.
 */
function usable<P extends ResolvedApp>(platform: ReconcilePlatform<P>, app: App | undefined): P | undefined {
  const found = app && attempt(platform, app);
  return found instanceof UserError ? undefined : found;
}

function attempt<P extends ResolvedApp>(platform: ReconcilePlatform<P>, app: App): P | UserError {
  try {
    return platform.prepare(app);
  } catch (error) {
    if (error instanceof UserError) return error;
    throw error;
  }
}

/** A stored version that cannot be prepared at the moment stays stored. */
function settingsAfter(
  step: ReleaseStep,
  settings: ControllerState,
  desired: Desired,
  { instances, now }: Observation,
): ControllerState {
  const context = {
    latest: desired.latest,
    isRollback: settings.isRollback,
    recreateRequests: desired.recreateRequests,
    instances,
    now,
    token: randomUUID,
  };
  const { active, accepted, ...state } = nextState(desired, step, context);
  return {
    ...settings,
    ...state,
    active: active?.app ?? settings.active,
    accepted: accepted?.app ?? settings.accepted,
  };
}
