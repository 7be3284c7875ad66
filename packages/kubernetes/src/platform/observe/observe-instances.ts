/** Converts pods into instance observations. Pure. */
import { defined } from '@holdfast/base';
import type { InstanceObservation, InstanceState } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import { serviceContainer } from '../handoff/member-liveness.ts';
import { ANNOTATIONS, SERVICE_LABEL } from '../objects/names.ts';
import {
  conditionOf,
  isConditionTrue,
  isOnUnreachableNode,
  mainPortOf,
  time,
  type ContainerStatus,
  type Pod,
} from './kinds.ts';
import { isWorkerBetweenRuns, podProblem } from './pod-problem.ts';
import { readinessProblem } from './readiness-probe.ts';

/** The annotation by which a ReplicaSet chooses the pods to remove first (KEP-2255). */
export const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';

/** The port that is reported for a worker. */
const NO_PORT = 0;

export interface InstancesInput {
  readonly app: App;
  readonly pods: readonly Pod[];
  /** The names of unreachable nodes. */
  readonly silent: ReadonlySet<string>;
  /** The user counts that were fetched from the routers, by pod name. */
  readonly users: Readonly<Record<string, number>>;
  /** The results of the controller's own probes of unready pods, by pod name. */
  readonly probed?: ReadonlyMap<string, string> | undefined;
}

/** Returns the instances, oldest first. */
export function observeInstances(input: InstancesInput): InstanceObservation[] {
  const { app, pods } = input;
  const workers = new Set(app.services.filter(({ isWorker }) => isWorker).map(({ name }) => name));
  return pods
    .filter((pod) => pod.metadata.labels?.[SERVICE_LABEL] !== undefined && pod.status?.phase !== 'Succeeded')
    .toSorted((a, b) => age(a) - age(b) || (a.metadata.name < b.metadata.name ? -1 : 1))
    .map((pod, index) => observePod(pod, index + 1, input))
    .map((instance) => (workers.has(instance.service) ? { ...instance, port: NO_PORT } : instance))
    .filter(
      ({ service, state, mayRun }) =>
        state !== 'dead' || mayRun === true || app.services.some((s) => s.name === service),
    );
}

function observePod(
  pod: Pod,
  ordinal: number,
  { silent, users, probed }: InstancesInput,
): InstanceObservation {
  const main = serviceContainer(pod);
  const state = stateOf(pod, main, silent);
  return {
    ...identityOf(pod, main),
    ordinal,
    state,
    since: sinceOf(pod, state),
    startedAt: time(pod.status?.startTime) ?? age(pod),
    host: pod.status?.podIP ?? '',
    port: mainPortOf(pod),
    failures: isWorkerBetweenRuns(pod, main) ? 0 : consecutiveCrashes(main),
    hung: false,
    signalled: false,
    ...problemOf(pod, main, silent),
    ...defined({ problem: isOnUnreachableNode(pod, silent) ? undefined : readinessProblem(pod, probed) }),
    ...defined({
      leaveBy: leaveBy(pod, state),
      node: pod.spec.nodeName,
      users: users[pod.metadata.name],
      rank: rankOf(pod),
      runsSince: runsSince(pod),
      attemptedAt: state === 'starting' ? attemptedAt(pod, main) : undefined,
    }),
    ...(isOnUnreachableNode(pod, silent) && {
      isNodeSilent: true,
      ...(state === 'dead' && { mayRun: true }),
    }),
  };
}

function problemOf(
  pod: Pod,
  main: ContainerStatus | undefined,
  silent: ReadonlySet<string>,
): Pick<InstanceObservation, 'failed' | 'problem' | 'waitsForCluster'> {
  const { text, failed = false } = podProblem(pod, silent) ?? {};
  const waits = !failed && awaitsNodeOrImage(pod, main) ? ({ waitsForCluster: true } as const) : {};
  return { failed, ...waits, ...defined({ problem: text }) };
}

/** Returns whether the pod is unscheduled, or its next containers are still waiting for their first start. */
function awaitsNodeOrImage(pod: Pod, main: ContainerStatus | undefined): boolean {
  if (!isConditionTrue(pod, 'PodScheduled')) return true;
  const next = isConditionTrue(pod, 'Initialized') ? [main] : (pod.status?.initContainerStatuses ?? []);
  return next.every((container) => container?.restartCount === 0 && container.state?.waiting !== undefined);
}

/** A restarted container has lost its memory, so the restart count is part of the run id. */
function identityOf(
  { metadata }: Pod,
  main: ContainerStatus | undefined,
): Pick<InstanceObservation, 'id' | 'service' | 'incarnation' | 'template'> {
  const { name: id, labels = {}, annotations = {}, uid = '' } = metadata;
  return {
    id,
    service: labels[SERVICE_LABEL] ?? '',
    incarnation: `${uid}/${main?.restartCount ?? 0}`,
    template: annotations[ANNOTATIONS.template] ?? '',
  };
}

/** The kubelet only backs off while a container keeps crashing. */
function consecutiveCrashes(main: ContainerStatus | undefined): number {
  return main?.state?.waiting?.reason === 'CrashLoopBackOff' ? main.restartCount : 0;
}

function leaveBy(pod: Pod, state: InstanceState): number | undefined {
  return state === 'leaving' ? time(pod.metadata.deletionTimestamp) : undefined;
}

/** The kubelet keeps only a container's last two starts. One that has had more has had its time anyway. */
function runsSince(pod: Pod): number | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
  const firstStarts = [...initContainerStatuses, ...containerStatuses]
    .filter(({ restartCount }) => restartCount < 2)
    .map(({ state, lastState }) => (lastState?.terminated ?? state?.running ?? state?.terminated)?.startedAt);
  const initialized = isConditionTrue(pod, 'Initialized') ? conditionOf(pod, 'Initialized') : undefined;
  const times = [...firstStarts, initialized?.lastTransitionTime].flatMap((at) => time(at) ?? []);
  return times.length === 0 ? undefined : Math.max(...times);
}

/**
 * Looks at the container that is blocking the pod: an init container that has not succeeded, or else the service's own.
 */
function attemptedAt(pod: Pod, main: ContainerStatus | undefined): number | undefined {
  const { state, lastState } = pod.status?.initContainerStatuses?.find(({ ready }) => !ready) ?? main ?? {};
  return time((state?.terminated ?? lastState?.terminated)?.startedAt);
}

function rankOf({ metadata }: Pod): number | undefined {
  const rank = metadata.annotations?.[DELETION_COST];
  return rank === undefined ? undefined : Number(rank);
}

/**
 * A terminating pod on an unreachable node counts as dead. Kubernetes has given up on it, so its in-memory state is
 * lost for good.
 */
function stateOf(pod: Pod, main: ContainerStatus | undefined, silent: ReadonlySet<string>): InstanceState {
  if (pod.metadata.deletionTimestamp !== undefined)
    return isOnUnreachableNode(pod, silent) ? 'dead' : leavingState(main);
  if (pod.status?.phase === 'Failed') return 'dead';
  if (isConditionTrue(pod, 'Ready')) return isOnUnreachableNode(pod, silent) ? 'unready' : 'ready';
  return main?.started === true ? 'unready' : 'starting';
}

function leavingState(main: ContainerStatus | undefined): InstanceState {
  return main?.state?.terminated === undefined ? 'leaving' : 'dead';
}

function sinceOf(pod: Pod, state: InstanceState): number {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata;
  const leavesSince = time(deletionTimestamp);
  if (state === 'leaving' && leavesSince !== undefined)
    return leavesSince - deletionGracePeriodSeconds * 1000;
  return time(conditionOf(pod, 'Ready')?.lastTransitionTime) ?? age(pod);
}

function age(pod: Pod): number {
  return time(pod.metadata.creationTimestamp) ?? 0;
}
