/** Reports the pods that Kubernetes refuses or cannot start, and has them tried again. Pure. */
import type { RefusedPod } from '@holdfast/engine/platform';
import { versionOf } from '@holdfast/kube';
import { isJobId } from '@holdfast/spec/jobs';
import type { AppRef, ClusterView } from './cluster-view.ts';
import { PREFLIGHT_COMPONENT } from './objects/database-preflight.ts';
import type { Manifest } from './objects/manifest.ts';
import { ANNOTATIONS, SERVICE_LABEL } from './objects/names.ts';
import { conditionOf, type AppObject, type Deployment, type Job, type Pod } from './observe/kinds.ts';
import { startProblem } from './observe/observe-migrations.ts';
import {
  isRefusedForGood,
  refusalOf,
  withRefusal,
  type RefusalEvent,
  type Workload,
} from './observe/pod-refusal.ts';
import type { ClusterUpkeepStep } from './upkeep.ts';

const RETRY_MS = 5_000;
const KINDS = ['Job', 'StatefulSet', 'CronJob'] as const;

/** Returns the application's workloads that Events show to be refused, with that condition. */
export function refusedWorkloads(view: ClusterView, ref: AppRef): Workload[] {
  const events = view
    .all<RefusalEvent>('Event')
    .filter(({ metadata }) => metadata.namespace === ref.namespace);
  if (events.length === 0) return [];
  const others = [...view.of('Pod', ref), ...view.of('Job', ref)];
  return KINDS.flatMap((kind) => view.of<Workload>(kind, ref))
    .map((workload) => withRefusal(workload, events, others))
    .filter((workload) => refusalOf(workload) !== undefined);
}

/** @param view must have the `refusedWorkloads` */
export function refusedPods(view: ClusterView, object: AppObject, now: number): RefusedPod[] {
  const ref = { namespace: object.metadata.namespace ?? '', name: object.metadata.name };
  return [...KINDS, 'Deployment' as const]
    .flatMap((kind) => view.of<Workload>(kind, ref))
    .flatMap((workload) => {
      const reason = refusalOf(workload);
      const part = partOf(workload);
      // The run of a scheduled job reports it itself.
      if (reason === undefined || isOutdated(workload, object) || (workload.kind === 'Job' && isJobId(part)))
        return [];
      const isService = workload.metadata.labels?.[SERVICE_LABEL] !== undefined;
      return { part, reason, isLasting: !isService && isRefusedForGood(workload, view.of('Pod', ref), now) };
    });
}

function partOf({ metadata: { labels = {}, annotations = {} } }: Workload): string {
  const part =
    annotations[ANNOTATIONS.phase] ?? labels[SERVICE_LABEL] ?? labels['app.kubernetes.io/name'] ?? '';
  return part === PREFLIGHT_COMPONENT ? 'database' : part;
}

export function withGeneration(job: Manifest, { metadata: { generation } }: AppObject): Manifest {
  const annotations = { ...job.metadata.annotations, [ANNOTATIONS.generation]: String(generation) };
  return { ...job, metadata: { ...job.metadata, annotations } };
}

function isOutdated(job: Workload, { metadata: { generation } }: AppObject): boolean {
  const isOwn = job.kind === 'Job' && ['migrations', 'contract', 'database'].includes(partOf(job));
  return isOwn && job.metadata.annotations?.[ANNOTATIONS.generation] !== String(generation);
}

/**
 * Deletes the migration and preflight Jobs that cannot start, once the spec has changed. A Job's pod template is immutable, and its
 * name does not cover everything that can keep it from starting. The plan creates it again if it is still due.
 */
export function jobReplacements(
  jobs: readonly Job[],
  pods: readonly Pod[],
  object: AppObject,
  now: number,
): ClusterUpkeepStep[] {
  return jobs
    .filter((job) => isOutdated(job, object) && startProblem(job, { pods, now }) !== undefined)
    .map((job) => ({
      kind: 'delete',
      part: 'pods',
      object: 'Job',
      ref: job.metadata,
      precondition: versionOf(job),
    }));
}

export interface PodRetries {
  readonly steps: readonly ClusterUpkeepStep[];
  /** The time until the next retry, in ms. */
  readonly pause: number;
}

/**
 * A ReplicaSet doubles its delay after each refusal, and would sleep through a release's deadline although an old pod has made room
 * in the quota. It wakes when its Deployment passes on a changed annotation.
 * @param now in ms since the epoch
 */
export function podRetries(deployments: readonly Deployment[], now: number): PodRetries {
  const progressing = deployments.filter(isWithinDeadline);
  const attempt = new Date(now - (now % RETRY_MS)).toISOString();
  const steps = progressing.flatMap((deployment) =>
    annotate(deployment, isRefused(deployment) ? attempt : null),
  );
  return { steps, pause: progressing.some(isRefused) ? RETRY_MS : Infinity };
}

/** `null` removes the annotation, so that a Deployment ends up the same whether or not a pod was refused. */
function annotate({ metadata: ref }: Deployment, attempt: string | null): ClusterUpkeepStep[] {
  if ((ref.annotations?.[ANNOTATIONS.retried] ?? null) === attempt) return [];
  const patch = { metadata: { annotations: { [ANNOTATIONS.retried]: attempt } } };
  return [{ kind: 'patch', part: 'pods', object: 'Deployment', ref, patch }];
}

function isRefused(deployment: Deployment): boolean {
  return refusalOf(deployment) !== undefined;
}

/** After the deadline, each change would make a stuck release look new for a moment. */
function isWithinDeadline(deployment: Deployment): boolean {
  return conditionOf(deployment, 'Progressing')?.status !== 'False';
}
