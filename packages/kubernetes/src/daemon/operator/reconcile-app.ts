/** Reconciles one App, reports its status and Events, and decides when to requeue it. */
import { messageOf, unknownContextFlags, type LogLevel } from '@holdfast/base';
import { withoutQuotes } from '@holdfast/base/text';
import {
  conditionsOf,
  published,
  reconcile,
  type ReconcileInput,
  type ReconcileResult,
} from '@holdfast/engine';
import { componentOfStep, describeStep, type ClusterStep, type ReleaseStep } from '@holdfast/engine/platform';
import type { ServiceStatus, Status } from '@holdfast/engine/status';
import {
  SAMPLE_MS,
  type CanaryWatch,
  type LoadSampler,
  type LoadScaling,
  type ReleaseWatch,
} from '@holdfast/engine/watchers';
import { keyOf, type KubeClient } from '@holdfast/kube';
import type { SingleAgents } from '../../platform/database/single-agents.ts';
import type { ClusterSessions } from '../../platform/handoff/cluster-sessions.ts';
import type { ClusterResolvedApp } from '../../platform/objects/resolved-app.ts';
import type { AppObject, Condition } from '../../platform/observe/kinds.ts';
import type { UnreadyProbes } from '../../platform/observe/unready-probes.ts';
import type { PerApp } from '../../platform/per-app.ts';
import type { ReconcileCache } from '../../platform/reconcile-cache.ts';
import type { ConfirmedRouters } from '../../platform/routers/confirmed-routers.ts';
import { adoptRelease } from '../../platform/state/helm-release.ts';
import { eventOf } from '../../platform/status/event-of-step.ts';
import { writeEvent, type AppEvent } from '../../platform/status/events.ts';
import { backupEvents, jobEvents, lossEvents, roleEvents } from '../../platform/status/status-events.ts';
import { reportStatus } from '../../platform/status/report-status.ts';
import { timelineEvents, type LastPrimary } from '../../platform/status/timeline-events.ts';
import type { AppNotifications } from './app-notifications.ts';

/** The requeue interval while an instance drains or warms up, in ms. */
const LEAVING_INTERVAL = 2_000;
/** The requeue interval after the API server has denied a write, in ms. */
const DENIED_INTERVAL = 30_000;
/** The requeue interval for an unusable spec, in ms. The cause may be a missing Secret, which is not watched. */
const PROBLEM_INTERVAL = 10_000;
/**
 * The requeue interval while an instance is not ready, in ms. No watch event announces that its deadline has passed.
 */
const UNREADY_INTERVAL = 5_000;
/** Every App is reconciled at least this often, in ms. */
const RESYNC = 300_000;

type PlannedStep = ReleaseStep | ClusterStep;

/** The state and dependencies that the reconciliations of all Apps share. */
export interface ReconcileContext {
  readonly client: KubeClient;
  readonly cache: { app(key: string): AppObject | undefined };
  /** Builds the inputs of one reconciliation. */
  readonly parts: (
    object: AppObject,
  ) => Promise<Omit<ReconcileInput<ClusterResolvedApp>, 'scaling' | 'mayAct' | 'tell' | 'done'>>;
  readonly agents?: SingleAgents | undefined;
  readonly probes?: PerApp<UnreadyProbes> | undefined;
  readonly primaries?: PerApp<LastPrimary> | undefined;
  readonly notifications?: AppNotifications | undefined;
  readonly confirmed: ConfirmedRouters;
  readonly sessions: ClusterSessions;
  readonly loadLooks: PerApp<LoadSampler>;
  readonly computed: PerApp<ReconcileCache>;
  readonly scaling: PerApp<LoadScaling>;
  readonly canaries: PerApp<CanaryWatch>;
  readonly releases?: PerApp<ReleaseWatch> | undefined;
  /** The reporting instance of Events. */
  readonly identity: string;
  readonly log: (about: string, text: string, level?: LogLevel) => void;
  /** Returns the time in ms since the epoch. */
  readonly now: () => number;
}

export interface ReconciledApp {
  readonly result: ReconcileResult;
  /** The App is requeued after this many ms at the latest. */
  readonly again: number;
}

/** Reconciles the App `key` (`namespace/name`). Returns undefined when it need not be requeued. */
export async function reconcileApp(
  key: string,
  context: ReconcileContext,
  mayAct: () => boolean,
): Promise<ReconciledApp | undefined> {
  const { cache, confirmed, scaling, log } = context;
  const object = cache.app(key);
  if (object === undefined || object.metadata.deletionTimestamp !== undefined) {
    forget(key, context);
    return undefined;
  }
  // Applying a Helm release changes the App, which triggers another reconciliation.
  if (mayAct() && (await adoptRelease(context.client, object))) return undefined;
  const inputs = await context.parts(object);
  const paused = isPaused(object);
  const done: PlannedStep[] = [];
  let result: ReconcileResult;
  try {
    result = await reconcile({
      ...inputs,
      scaling: scaling.of(key),
      canaries: context.canaries.of(key),
      releases: context.releases?.of(key),
      mayAct: () => !paused && mayAct(),
      warn: (text) => log(key, text, 'warn'),
      tell: (step) => log(key, `${componentOfStep(step)}: ${withoutQuotes(describeStep(step))}`),
      done: (step) => done.push(step),
    });
    if (!mayAct()) return undefined;
    result = withNotifications(object, result, context);
    await report(object, result, paused, context);
  } finally {
    // Events are written even after a conflict, because the next reconciliation finds the step done and would not
    // report it.
    await writeEvents(
      object,
      done.flatMap((step) => eventOf(step) ?? []),
      context,
    );
  }
  const again = result.awaitsRouters && !paused ? confirmed.pause(key) : requeueAfter(result);
  const due = [untilNextPoll(key, result, context), untilJobsStart(result), inputs.upkeep?.pause ?? Infinity];
  return { result, again: Math.min(again, untilProbed(key, context), ...due) };
}

function untilProbed(key: string, { probes }: ReconcileContext): number {
  return probes?.of(key).hasSuspects === true ? UNREADY_INTERVAL : Infinity;
}

function forget(key: string, context: ReconcileContext): void {
  const { confirmed, sessions, loadLooks, computed, scaling, agents, probes } = context;
  for (const kept of [confirmed, sessions, loadLooks, computed, scaling, agents, probes]) kept?.forget(key);
  context.canaries.forget(key);
  context.releases?.forget(key);
  context.notifications?.forget(key);
  context.primaries?.forget(key);
}

function withNotifications(
  object: AppObject,
  result: ReconcileResult,
  { notifications }: ReconcileContext,
): ReconcileResult {
  const notify = notifications?.observe(object, result.notify, result);
  return notify && result.status ? { ...result, status: { ...result.status, notify } } : result;
}

/** Returns the time until instances and routers must be polled for sessions, load, releases and maintenance, which no watch reports, in ms. */
function untilNextPoll(
  key: string,
  result: ReconcileResult,
  { loadLooks, sessions }: ReconcileContext,
): number {
  const nextSample = result.followsLoad === true ? loadLooks.of(key).pause : Infinity;
  const hasCanary =
    result.status?.services.some(({ rollout }) => (rollout?.state ?? 'aborted') !== 'aborted') === true;
  const isReleasing = (result.status?.lastRelease?.state ?? 'ended') !== 'ended';
  const awaitsMaintenance = (result.status?.maintenance?.pending.length ?? 0) > 0;
  return Math.min(
    nextSample,
    hasCanary || isReleasing ? SAMPLE_MS : Infinity,
    awaitsMaintenance ? LEAVING_INTERVAL : Infinity,
    sessions.of(key).pause ?? Infinity,
  );
}

/** No watch event announces that a manual run has waited long enough, that a run takes too long to start, or that a refusal lasts. */
function untilJobsStart({ status }: ReconcileResult): number {
  if (status?.refusedPods !== undefined) return UNREADY_INTERVAL;
  return status?.jobs?.some(({ state }) => state === 'starting') === true ? LEAVING_INTERVAL : Infinity;
}

/** Returns the requeue interval for changes that no watch reports, in ms. */
function requeueAfter(result: ReconcileResult): number {
  const instances = result.status?.services.flatMap((service) => service.instances) ?? [];
  if (result.leaving || instances.some(({ warm }) => warm !== undefined)) return LEAVING_INTERVAL;
  if (instances.some(({ state }) => state === 'starting' || state === 'unready')) return UNREADY_INTERVAL;
  // No watch event announces a new certificate in a Secret, that the backup pod has stopped reporting, that a switchover is stuck, or
  // that a notification is due.
  const unwatched = [
    result.problem,
    result.status?.router.problem,
    result.notify,
    result.database?.failedOverFrom,
    result.database?.switchingTo,
    result.backup,
  ];
  if (unwatched.some((found) => found !== undefined)) return PROBLEM_INTERVAL;
  return result.denied === undefined ? RESYNC : DENIED_INTERVAL;
}

/** Reads `paused` from the raw spec, so that it also works for an invalid spec. */
function isPaused({ spec }: AppObject): boolean {
  return typeof spec === 'object' && spec !== null && 'paused' in spec && spec.paused === true;
}

async function report(
  object: AppObject,
  result: ReconcileResult,
  paused: boolean,
  context: ReconcileContext,
): Promise<void> {
  const { client, now } = context;
  const flags = unknownContextFlags(object.metadata.namespace);
  const { conditions, ...stall } = published(conditionsOf(result, paused), flags);
  await reportStatus(client, object, { conditions, detail: { ...result.status, ...stall } }, now());
  const before = (object.status?.['conditions'] ?? []) as readonly Condition[];
  const services = (object.status?.['services'] ?? []) as readonly ServiceStatus[];
  const jobs = jobEvents((object.status as Partial<Status> | undefined)?.jobs, result.status?.jobs);
  const losses = lossEvents(services, result.status?.services ?? []);
  const changes = timelineEvents(object.status, result.status, context.primaries?.of(keyOf(object.metadata)));
  await writeEvents(
    object,
    [...roleEvents(before, conditions), ...backupEvents(before, conditions), ...losses, ...jobs, ...changes],
    context,
  );
}

/** Events are best effort: a failed write is logged and not retried. */
async function writeEvents(
  object: AppObject,
  events: readonly AppEvent[],
  { client, identity, log }: ReconcileContext,
): Promise<void> {
  for (const event of events) {
    try {
      await writeEvent(client, object, event, identity);
    } catch (error) {
      log('events', messageOf(error), 'warn');
    }
  }
}
