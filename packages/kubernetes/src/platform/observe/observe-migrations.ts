/** Converts the migration Jobs into an observation. Pure. */
import { defined, valueAt } from '@holdfast/base';
import { quoted } from '@holdfast/base/text';
import { MAY_HANG_AFTER_MS, type MigrationsObservation } from '@holdfast/engine/platform';
import { readFailureReport, readNames, readReport, type JobReport } from '@holdfast/migrator/files';
import { ANNOTATIONS } from '../objects/names.ts';
import { conditionOf, isConditionTrue, isFinished, time, type Job, type Pod } from './kinds.ts';
import { podProblem } from './pod-problem.ts';
import { refusalOf } from './pod-refusal.ts';

export interface MigrationsInput {
  /** The hash of the desired set, or undefined without migrations. */
  readonly set: string | undefined;
  /** The hash of the active set, whose contract phase is observed. It is undefined without migrations. */
  readonly active: string | undefined;
  /** The hash of a set that counts as applied without a Job. */
  readonly skipped?: string | undefined;
  /** The number of files in the desired set, if it is known. */
  readonly files: number;
  readonly jobs: readonly Job[];
  readonly pods: readonly Pod[];
  /** The time in ms since the epoch. */
  readonly now: number;
}

/** The label that links a pod to its Job. */
const JOB_LABEL = 'batch.kubernetes.io/job-name';
/** After this many ms a Job counts as unable to start, even if Kubernetes gives no reason. */
const STARTS_WITHIN = 300_000;

export function observeMigrations(input: MigrationsInput): MigrationsObservation {
  const { set, files } = input;
  const contract = defined({ contract: observeContract(input) });
  if (set === undefined) return { state: 'none', applied: 0, pending: 0, ...contract };
  const jobs = input.jobs.filter((job) => !isContract(job));
  const other = jobs.find((job) => setOf(job) !== set && !isFinished(job));
  if (other !== undefined) {
    const about = defined({
      set: setOf(other),
      problem: startProblem(other, input),
      progress: commandProgress(other, input),
    });
    return { state: 'running', ...about, applied: 0, pending: files, ...contract };
  }
  const job = jobs.find((candidate) => setOf(candidate) === set);
  if (job === undefined && set === input.skipped)
    return { set, state: 'applied', applied: 0, pending: 0, ...contract };
  return job === undefined
    ? { state: 'unknown', applied: 0, pending: files, ...contract }
    : { set, ...observeJob(job, input), ...contract };
}

function observeJob(job: Job, input: MigrationsInput): Omit<MigrationsObservation, 'set'> {
  const { files, jobs, pods } = input;
  if (!isConditionTrue(job, 'Complete')) return { applied: 0, pending: files, ...observeWork(job, input) };
  const { applied = files, pending = 0 } = reportOf(job, pods) ?? {};
  const isContracted = jobs.some(
    (other) => isContract(other) && setOf(other) === setOf(job) && isConditionTrue(other, 'Complete'),
  );
  return isContracted
    ? { state: 'applied', applied: applied + pending, pending: 0 }
    : { state: 'applied', applied, pending };
}

/** Observes a Job that has not completed. */
function observeWork(
  job: Job,
  input: MigrationsInput,
): { state: 'running'; progress?: string } | { state: 'held'; problem: string } {
  const words = lastMessage(podsOf(job, input.pods));
  if (!isConditionTrue(job, 'Failed'))
    return {
      state: 'running',
      ...defined({ progress: startProblem(job, input) ?? words ?? commandProgress(job, input) }),
    };
  if (conditionOf(job, 'Failed')?.reason === 'DeadlineExceeded')
    return { state: 'held', problem: 'the command was stopped at its time limit (migrations.timeout)' };
  return { state: 'held', problem: words ?? conditionOf(job, 'Failed')?.message ?? 'the Job failed' };
}

/** Returns whether one of an application's pods is running the command of `migrations.run`. */
export function isCommandRunning(pods: readonly Pod[]): boolean {
  return pods.some(
    (pod) =>
      pod.metadata.labels?.['app.kubernetes.io/name'] === 'migrations' &&
      hasCommand(pod) &&
      pod.status?.phase === 'Running' &&
      // A pod on a lost node stays in this phase.
      pod.metadata.deletionTimestamp === undefined,
  );
}

/** The Jobs that apply migration files run Holdfast's own program instead. */
function hasCommand(pod: Pod | undefined): boolean {
  return valueAt(pod, 'spec', 'containers', '0', 'command', '0') === '/bin/sh';
}

/**
 * Describes a running `migrations.run` command. It gives the start time, because the elapsed time would change the
 * status at every reconciliation.
 */
function commandProgress(job: Job, { pods, now, set }: MigrationsInput): string | undefined {
  const [pod] = newestFirst(podsOf(job, pods));
  const since = valueAt(pod, 'status', 'containerStatuses', '0', 'state', 'running', 'startedAt');
  if (typeof since !== 'string' || !hasCommand(pod)) return undefined;
  const { name, namespace = '' } = job.metadata;
  const running = `the command has been running since ${since}; its output: holdfast logs migrations`;
  if (setOf(job) === set && now - Date.parse(since) < MAY_HANG_AFTER_MS) return running;
  return `${running}. If it hangs, deploy a corrected one or set migrations.timeout, and then stop it: kubectl delete job ${name} --namespace ${namespace}`;
}

/**
 * Explains why a Job does not start, and what to do. Returns undefined for a Job that has started or finished.
 * Kubernetes never fails a Job whose pod has no image or node or cannot be created.
 */
export function startProblem(
  job: Job,
  { pods, now }: Pick<MigrationsInput, 'pods' | 'now'>,
): string | undefined {
  const [pod] = newestFirst(podsOf(job, pods));
  const why = refusalOf(job) ?? (isFinished(job) ? undefined : pendingProblem(job, pod, now));
  return (
    why &&
    `can't start (${why}). Remove the cause, or deploy a corrected file. To start a new Job: holdfast migrate run`
  );
}

function pendingProblem(job: Job, pod: Pod | undefined, now: number): string | undefined {
  if (pod === undefined) return overdue(job, now);
  return hasStarted(pod) ? undefined : (podProblem(pod, new Set())?.text ?? overdue(pod, now));
}

/** A missing volume only shows in the Events of the pod. */
function overdue({ kind, metadata }: Job | Pod, now: number): string | undefined {
  const age = now - (time(metadata.creationTimestamp) ?? now);
  return age > STARTS_WITHIN ? `see: kubectl describe ${kind.toLowerCase()} ${metadata.name}` : undefined;
}

/** A failed pod counts as started, because its Job retries and eventually fails. */
function hasStarted({ status }: Pod): boolean {
  const { running, terminated } = status?.containerStatuses?.[0]?.state ?? {};
  return status?.phase === 'Failed' || (running ?? terminated) !== undefined;
}

/**
 * Derives the contract phase from the Jobs of the active set. If the pod with the report is gone, the contract Job is
 * run anyway, and does nothing if nothing is pending.
 */
function observeContract(input: MigrationsInput): MigrationsObservation['contract'] {
  const { active: set, jobs, pods } = input;
  if (set === undefined) return undefined;
  const own = jobs.filter((job) => setOf(job) === set);
  const job = own.find(isContract);
  const files = contractFiles(own, job, pods);
  if (job !== undefined && !isConditionTrue(job, 'Complete'))
    return { set, files: files ?? [], ...observeWork(job, input) };
  if (files === undefined) return { set, state: job === undefined ? 'unknown' : 'none', files: [] };
  if (files.length === 0) return { set, state: 'none', files };
  return { set, state: job === undefined ? 'pending' : 'applied', files };
}

/**
 * Returns the files that the expand Job reported, or else those that were recorded on the contract Job when it was
 * created.
 */
function contractFiles(
  jobs: readonly Job[],
  contract: Job | undefined,
  pods: readonly Pod[],
): readonly string[] | undefined {
  const reports = jobs.filter((job) => job !== contract).map((job) => reportOf(job, pods));
  const later = reports.find((report) => report !== undefined)?.later;
  return later ?? readNames(contract?.metadata.annotations?.[ANNOTATIONS.contracts]);
}

function reportOf(job: Job, pods: readonly Pod[]): JobReport | undefined {
  return podsOf(job, pods)
    .map((pod) => readReport(terminationOf(pod)?.message))
    .find((report) => report !== undefined);
}

function podsOf(job: Job, pods: readonly Pod[]): Pod[] {
  return pods.filter((pod) => pod.metadata.labels?.[JOB_LABEL] === job.metadata.name);
}

function isContract({ metadata }: Job): boolean {
  return metadata.annotations?.[ANNOTATIONS.phase] === 'contract';
}

function setOf(job: Job): string | undefined {
  return job.metadata.annotations?.[ANNOTATIONS.template];
}

/** Returns the termination message or problem of the newest pod that has one. */
function lastMessage(pods: readonly Pod[]): string | undefined {
  return newestFirst(pods)
    .filter((pod) => readReport(terminationOf(pod)?.message) === undefined)
    .map(messageOfPod)
    .find((words) => words !== undefined && words !== '');
}

function newestFirst(pods: readonly Pod[]): Pod[] {
  const created = (pod: Pod): number => time(pod.metadata.creationTimestamp) ?? 0;
  return pods.toSorted((a, b) => created(b) - created(a));
}

/** Without a report, the message is the end of the log, where the migrator's error follows its progress. */
function messageOfPod(pod: Pod): string | undefined {
  const log = terminationOf(pod)?.message?.trim();
  if (log === undefined) return podProblem(pod, new Set())?.text;
  const reported = hasCommand(pod) ? undefined : readFailureReport(log);
  return reported ?? quoted(log.replace(/^.*\n(?=holdfast: )/s, ''));
}

function terminationOf(pod: Pod): { readonly message?: string } | undefined {
  return pod.status?.containerStatuses?.[0]?.state?.terminated;
}
