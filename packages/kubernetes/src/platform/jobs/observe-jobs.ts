/** Converts CronJobs, their Jobs and their pods into observations. Pure. */
import { defined, valueAt } from '@holdfast/base';
import { TIMED_OUT, type JobObservation, type JobResult, type JobRun } from '@holdfast/engine/status';
import type { App } from '@holdfast/spec';
import { jobId } from '@holdfast/spec/jobs';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import {
  conditionOf,
  isConditionTrue,
  isFinished,
  isOnUnreachableNode,
  time,
  type Job,
  type Pod,
} from '../observe/kinds.ts';
import { podProblem } from '../observe/pod-problem.ts';
import { refusalOf } from '../observe/pod-refusal.ts';
import { cronJobName, MANUAL_ANNOTATION, REVISION_ANNOTATION, type CronJob } from './cron-jobs.ts';

/** The label that links a pod to its Job. */
export const JOB_LABEL = 'batch.kubernetes.io/job-name';
/** After this many ms a run counts as unable to start, even if Kubernetes gives no reason. */
const STARTS_WITHIN = 300_000;

export interface RunContext {
  readonly pods: readonly Pod[];
  /** The names of unreachable nodes. */
  readonly silent: ReadonlySet<string>;
  readonly now: number;
}

export function observeJobs(
  app: App,
  view: ClusterView,
  ref: AppRef,
  context: RunContext,
): JobObservation[] | undefined {
  return app.jobs?.map(({ name }) => {
    const cronJob = view.get<CronJob>('CronJob', {
      namespace: ref.namespace,
      name: cronJobName(app.name, name),
    });
    const runs = view
      .of<Job>('Job', ref)
      .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === jobId(name))
      .toSorted((a, b) => createdAt(a) - createdAt(b));
    const open = runs.filter((job) => !isFinished(job));
    const requested = open.find(isRequested);
    const running = open.find((job) => !isRequested(job));
    const results = runs.flatMap((job) => resultOf(job, context.pods) ?? []);
    return {
      name,
      ...(cronJob && scheduleOf(cronJob)),
      ...defined({
        requested: requested && { id: requested.metadata.name, at: createdAt(requested) },
        running: running && runOf(running, context),
        last: results.toSorted((a, b) => a.startedAt - b.startedAt).at(-1),
      }),
    };
  });
}

function scheduleOf({ metadata, spec, status }: CronJob): Partial<JobObservation> {
  const handledUntil = time(status?.lastScheduleTime ?? metadata.creationTimestamp);
  return { isSuspended: spec.suspend === true, ...defined({ handledUntil }) };
}

function createdAt({ metadata }: Job): number {
  return time(metadata.creationTimestamp) ?? 0;
}

function isRequested(job: Job): boolean {
  return valueAt(job, 'spec', 'suspend') === true;
}

function identityOf(job: Job): Pick<JobRun, 'id' | 'manual' | 'startedAt'> {
  const { name, annotations } = job.metadata;
  const started = valueAt(job, 'status', 'startTime');
  const startedAt = typeof started === 'string' ? Date.parse(started) : createdAt(job);
  return { id: name, manual: annotations?.[MANUAL_ANNOTATION] === 'manual', startedAt };
}

function podOf({ metadata }: Job, pods: readonly Pod[]): Pod | undefined {
  return pods.find((pod) => pod.metadata.labels?.[JOB_LABEL] === metadata.name);
}

export function runOf(job: Job, context: RunContext): JobRun {
  const pod = podOf(job, context.pods);
  const template = job.metadata.annotations?.[REVISION_ANNOTATION] ?? '';
  const run = { ...identityOf(job), template };
  // The pod may be running there, whatever was last reported, so only a person can allow the next run.
  if (pod !== undefined && isOnUnreachableNode(pod, context.silent)) {
    const remedy = `kubectl delete pod ${pod.metadata.name} --force --namespace ${pod.metadata.namespace ?? ''}`;
    return { ...run, problem: `its node does not answer; once you know that the node is off: ${remedy}` };
  }
  const isPending = (pod?.status?.phase ?? 'Pending') === 'Pending';
  return {
    ...run,
    isPending,
    ...defined({ problem: isPending ? startProblem(job, pod, context.now) : undefined }),
  };
}

/** A missing volume only shows in Kubernetes' Events. */
function startProblem(job: Job, pod: Pod | undefined, now: number): string | undefined {
  const { id, startedAt } = identityOf(job);
  const overdue = `see: kubectl describe ${pod === undefined ? `job ${id}` : `pod ${pod.metadata.name}`}`;
  const why =
    (pod && podProblem(pod, new Set())?.text) ?? (now - startedAt > STARTS_WITHIN ? overdue : undefined);
  return refusalOf(job) ?? (why && `it cannot start (${why})`);
}

/** Returns undefined while the Job has not finished. */
export function resultOf(job: Job, pods: readonly Pod[]): JobResult | undefined {
  if (!isFinished(job)) return undefined;
  const succeeded = isConditionTrue(job, 'Complete');
  const { reason, lastTransitionTime } = conditionOf(job, succeeded ? 'Complete' : 'Failed') ?? {};
  const failure = reason === 'DeadlineExceeded' ? TIMED_OUT : failureOf(podOf(job, pods));
  const run = identityOf(job);
  return {
    ...run,
    endedAt: time(lastTransitionTime) ?? run.startedAt,
    succeeded,
    outcome: succeeded ? 'exit code 0' : failure,
  };
}

/** The termination message is left out, because the command's output may contain secrets. */
function failureOf(pod: Pod | undefined): string {
  const { containerStatuses: [container] = [], reason = 'its pod was deleted' } = pod?.status ?? {};
  const end = container?.state?.terminated;
  if (end === undefined) return reason;
  return end.reason === 'OOMKilled' ? 'it needed more memory than its limit' : `exit code ${end.exitCode}`;
}
