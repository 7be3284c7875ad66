/** Observes the progress of the rollout of a Deployment or StatefulSet. Pure. */
import { counted } from '@holdfast/base/text';
import {
  hadTimeWithDatabase,
  isDatabaseDown,
  type DatabaseClock,
  type InstanceObservation,
  type RolloutObservation,
} from '@holdfast/engine/platform';
import { ANNOTATIONS } from '../objects/names.ts';
import { RELEASE_MARGIN } from '../objects/service-objects.ts';
import { conditionOf, time, type Deployment, type Pod } from './kinds.ts';
import { isRefusedForGood } from './pod-refusal.ts';

/** How long a release may wait for nodes and images after its progress deadline, in ms. */
const SCHEDULING_ALLOWANCE_MS = 600_000;

/** @param instances the service's instances */
export function observeRollout(
  deployment: Deployment | undefined,
  instances: readonly InstanceObservation[],
  now: number,
  database: DatabaseClock['database'] = { state: 'none' },
): RolloutObservation {
  if (deployment === undefined) return { state: 'absent', replicas: 0 };
  const { generation = 0 } = deployment.metadata;
  const { replicas = 1 } = deployment.spec;
  const counts = { ...NONE, ...deployment.status };
  const failing = instances.filter(({ failed }) => failed);
  const problem = progressOf(replicas, counts, failing);
  if (counts.observedGeneration < generation) return { state: 'changing', replicas, problem };
  if (isOverdue(deployment, instances, { database, now }))
    // A crash-looping instance is not marked as failed while it restarts, so all instances are searched for a problem.
    return { state: 'stuck', replicas, problem: progressOf(replicas, counts, [...failing, ...instances]) };
  if (isComplete(replicas, counts)) return { state: 'complete', replicas };
  const waits = `waits for the database (${progressOf(replicas, counts, [])})`;
  return { state: 'changing', replicas, problem: isDatabaseDown(database) ? waits : problem };
}

/**
 * Gives a StatefulSet the progress deadline that only a Deployment has. It has passed when an instance of the new revision has
 * not become ready in time. One that has been ready before gets that time again.
 */
export function withProgressDeadline(
  set: Deployment,
  progressDeadlineSeconds: number,
  instances: readonly InstanceObservation[],
  now: number,
): Deployment {
  const revision = set.metadata.annotations?.[ANNOTATIONS.template];
  const starts = instances
    .filter((one) => one.template === revision && (one.state === 'starting' || wasNeverReady(one)))
    .map(({ startedAt, since }) => Math.max(startedAt, since));
  const deadline = Math.min(...starts) + progressDeadlineSeconds * 1000;
  if (now <= deadline) return set;
  const exceeded = {
    type: 'Progressing',
    status: 'False',
    reason: 'ProgressDeadlineExceeded',
    lastTransitionTime: new Date(deadline).toISOString(),
  } as const;
  return {
    ...set,
    spec: { ...set.spec, progressDeadlineSeconds },
    status: { ...set.status, conditions: [exceeded] },
  };
}

/** The kubelet sets both times with the pod's first status, in whole seconds. */
function wasNeverReady({ state, since, startedAt }: InstanceObservation): boolean {
  return state === 'unready' && since - startedAt <= 1_000;
}

/** A StatefulSet whose pod is refused has no instance that could miss the deadline. */
export function withRefusedPods(
  rollout: RolloutObservation,
  workload: Deployment | undefined,
  pods: readonly Pod[],
  now: number,
): RolloutObservation {
  const isStuck = workload?.kind === 'StatefulSet' && isRefusedForGood(workload, pods, now);
  return isStuck ? { ...rollout, state: 'stuck' } : rollout;
}

/**
 * A release is only bad if it has run and failed, or cannot run. Waiting for a node or an image gets extra time, after which the
 * instance still has its `health.start`. Time without a database does not count.
 */
function isOverdue(
  deployment: Deployment,
  instances: readonly InstanceObservation[],
  clock: DatabaseClock,
): boolean {
  const progress = conditionOf(deployment, 'Progressing');
  if (progress?.reason !== 'ProgressDeadlineExceeded') return false;
  const late = instances.filter(({ state }) => state === 'starting' || state === 'unready');
  const allowance = (deployment.spec.progressDeadlineSeconds ?? 0) * 1000;
  if (![{}, ...late].every((one) => hadTimeWithDatabase(one, allowance, clock))) return false;
  const overdueFor = clock.now - (time(progress.lastTransitionTime) ?? 0);
  if (overdueFor > SCHEDULING_ALLOWANCE_MS + allowance) return true;
  // The Deployment's status is written a moment after a pod has become ready.
  const hasProgressed = ({ state, since }: InstanceObservation): boolean =>
    state === 'ready' && clock.now - since < RELEASE_MARGIN;
  if (instances.some(hasProgressed)) return false;
  const hasTime = ({ waitsForCluster, runsSince = -Infinity }: InstanceObservation): boolean =>
    waitsForCluster === true
      ? overdueFor <= SCHEDULING_ALLOWANCE_MS
      : clock.now - runsSince < allowance - RELEASE_MARGIN;
  return late.length === 0 || !late.every(hasTime);
}

type Counts = typeof NONE;

const NONE = { observedGeneration: 0, replicas: 0, updatedReplicas: 0, availableReplicas: 0 };

function isComplete(desired: number, { replicas, updatedReplicas, availableReplicas }: Counts): boolean {
  return updatedReplicas === desired && availableReplicas >= desired && replicas === desired;
}

/** Returns the number of ready instances, and the first known problem. */
function progressOf(desired: number, counts: Counts, instances: readonly InstanceObservation[]): string {
  const progress = describeCounts(desired, counts);
  const troubled = instances.find(({ problem }) => problem !== undefined);
  return troubled === undefined ? progress : `${troubled.id}: ${troubled.problem ?? ''} (${progress})`;
}

/** Kubernetes counts a pod as updated as soon as it exists, so the old pods that remain show what the rollout waits for. */
function describeCounts(desired: number, { replicas, availableReplicas, updatedReplicas }: Counts): string {
  if (availableReplicas < desired) return `${availableReplicas} of ${desired} ready`;
  const old = replicas - updatedReplicas;
  if (old > 0)
    return `${counted(old, 'instance')} of the previous version ${old === 1 ? 'runs' : 'run'} until ${desired === 1 ? 'the new one is' : 'the new ones are'} ready`;
  return replicas > desired
    ? `scaling down from ${replicas} to ${desired}`
    : 'Kubernetes has not picked up the change yet';
}
