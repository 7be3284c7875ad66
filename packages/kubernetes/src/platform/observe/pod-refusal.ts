/**
 * Finds out why Kubernetes does not create a workload's pods: a quota, Pod Security, a LimitRange or a webhook. A Deployment says it
 * in its condition `ReplicaFailure`. The other kinds only write Events, which are turned into the same condition here. Pure.
 */
import { valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { conditionOf, isFinished, time, type Condition, type Deployment } from './kinds.ts';

/** Selects the Events about a pod or Job that could not be created. */
export const FAILED_CREATE = 'reason=FailedCreate';
/** A refusal that has lasted this many ms is more than a restarting webhook, or a service account that is about to exist. */
const LASTING_MS = 10_000;

export interface RefusalEvent extends KubeObject {
  readonly regarding?: { readonly uid?: string };
  readonly note?: string;
  readonly deprecatedLastTimestamp?: string;
}

export interface Workload extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

/**
 * Returns the workload with the condition, or as it is if nothing is refused. Events outlive their cause by an hour.
 * @param others pods, or Jobs for a CronJob, which include the workload's own
 */
export function withRefusal<T extends Workload>(
  workload: T,
  events: readonly RefusalEvent[],
  others: readonly KubeObject[],
): T {
  const { uid } = workload.metadata;
  const own = others.filter(({ metadata }) => metadata.ownerReferences?.some((owner) => owner.uid === uid));
  const lastCreated = Math.max(0, ...own.map(createdAt));
  const refusals = events
    .filter((event) => event.regarding?.uid === uid && lastSeenAt(event) >= lastCreated)
    .toSorted((a, b) => lastSeenAt(a) - lastSeenAt(b));
  const last = refusals.at(-1);
  if (last === undefined || !lacksPod(workload, own, lastSeenAt(last) > lastCreated)) return workload;
  const lastTransitionTime = new Date(
    Math.max(lastCreated, Math.min(...refusals.map(createdAt))),
  ).toISOString();
  const failure = { type: 'ReplicaFailure', status: 'True', message: last.note, lastTransitionTime };
  const conditions = [...(workload.status?.conditions ?? []), failure];
  return { ...workload, status: { ...workload.status, conditions } };
}

function createdAt({ metadata }: KubeObject): number {
  return time(metadata.creationTimestamp) ?? 0;
}

function lastSeenAt(event: RefusalEvent): number {
  return time(event.deprecatedLastTimestamp) ?? createdAt(event);
}

/** @param isLatest whether nothing was created in or after the second of the refusal */
function lacksPod(workload: Workload, own: readonly KubeObject[], isLatest: boolean): boolean {
  if (workload.kind === 'CronJob') return isLatest;
  if (workload.kind === 'Job')
    return !isFinished(workload) && own.every((pod) => valueAt(pod, 'status', 'phase') === 'Failed');
  const { metadata, spec, status: { observedGeneration, replicas = 0 } = {} } = workload as Deployment;
  return observedGeneration === metadata.generation && Math.max(replicas, own.length) < (spec.replicas ?? 1);
}

/** Returns Kubernetes' words, without the parts that differ between two attempts. */
export function refusalOf(workload: Workload | undefined): string | undefined {
  const { status, message = '' } = (workload && conditionOf(workload, 'ReplicaFailure')) ?? {};
  if (status !== 'True') return undefined;
  const words = message.replace(
    /^(\(combined from similar events\): )?(Error creating( job)?: |create .*? failed error: )?((pods|jobs\.batch) "[^"]*" is forbidden: )?/,
    '',
  );
  return `Kubernetes refuses its ${workload?.kind === 'CronJob' ? 'Job' : 'pod'}: ${words}`;
}

/**
 * Whether waiting is unlikely to help. A Deployment has its progress deadline, because a release near a quota is refused at every step.
 * @param pods all pods of the application, of which a terminating one may make room
 */
export function isRefusedForGood(workload: Workload, pods: readonly KubeObject[], now: number): boolean {
  const { status, message = '', lastTransitionTime } = conditionOf(workload, 'ReplicaFailure') ?? {};
  if (status !== 'True') return false;
  if (workload.kind === 'Deployment') return hasGivenUp(workload as Deployment);
  const getsRoom =
    message.includes('exceeded quota') && pods.some(({ metadata }) => metadata.deletionTimestamp);
  return !getsRoom && now - (time(lastTransitionTime) ?? now) >= LASTING_MS;
}

function hasGivenUp(deployment: Deployment): boolean {
  const { availableReplicas = 0, observedGeneration } = deployment.status ?? {};
  const isLate = conditionOf(deployment, 'Progressing')?.status === 'False';
  return isLate && availableReplicas === 0 && observedGeneration === deployment.metadata.generation;
}
