/** Runs a job on a cluster, and follows it to its end. */
import { randomBytes } from 'node:crypto';
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import type { LogLine, Target } from '@holdfast/client';
import { requireRunnable } from '@holdfast/engine';
import type { JobResult } from '@holdfast/engine/status';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { jobId } from '@holdfast/spec/jobs';
import { cronJobName, requestedJob, type CronJob } from '../platform/jobs/cron-jobs.ts';
import { JOB_LABEL, resultOf, runOf } from '../platform/jobs/observe-jobs.ts';
import type { Job, Pod } from '../platform/observe/kinds.ts';
import { readApp } from './app-access.ts';
import { PACE } from './app-control.ts';
import { statusOfApp } from './app-status.ts';
import type { ClusterApp } from './connection.ts';
import { hasController } from './doctor/cluster-checks.ts';
import { ContainerTail } from './logs/container-tail.ts';
import { logSources } from './logs/log-source.ts';
import { readRefusal } from '../platform/read-refusal.ts';

export async function runClusterJob(
  app: ClusterApp,
  name: string,
  onLine: (line: LogLine) => void,
  { interrupted: signal, notify }: Target,
): Promise<JobResult | undefined> {
  const { client, ref } = app;
  const { metadata } = await requestRun(app, name);
  const selector = { namespace: ref.namespace, labelSelector: `${JOB_LABEL}=${metadata.name}` };
  let reported: string | undefined;
  const tail = new ContainerTail(client, {
    find: () => undefined,
    tailLines: undefined,
    onLine: ({ text }) => onLine({ id: jobId(name), text }),
    onError: (error) => notify(`holdfast: ${String(error)}`),
  });
  const attempt = async (): Promise<JobResult | undefined> => {
    const job = await client.get<Job>(RESOURCE_TYPES.Job, metadata);
    if (job === undefined) throw new OperationError(`the run of ${name} was cancelled; see: holdfast status`);
    const { items: pods } = await client.list<Pod>(RESOURCE_TYPES.Pod, selector);
    const { problem } = runOf(pods.length === 0 ? await readRefusal(client, job, pods) : job, {
      pods,
      silent: new Set(),
      now: Date.now(),
    });
    if (problem !== undefined && problem !== reported) notify(`${name}: ${(reported = problem)}`);
    // This returns when the container has exited or the connection breaks, and the next call continues from there.
    const source = pods.flatMap(logSources).find(({ id, pod, started }) => id === pod && started);
    if (source !== undefined) await tail.read(source, signal);
    return resultOf(job, pods);
  };
  return pollUntil(attempt, { interval: PACE, signal });
}

async function requestRun({ client, ref }: ClusterApp, name: string): Promise<Job> {
  const object = await readApp(client, ref);
  requireRunnable(name, statusOfApp(object));
  if (object.spec.paused === true)
    throw new UserError(`${ref.name} is paused; remove \`paused\` from the file, then: holdfast deploy`);
  if (!(await hasController(client)))
    throw new OperationError('no controller is running, so the run would not start; see: holdfast doctor');
  const cronJob = await client.get<CronJob>(RESOURCE_TYPES.CronJob, {
    ...ref,
    name: cronJobName(ref.name, name),
  });
  if (cronJob === undefined) throw new OperationError(`${name} has no CronJob yet; see: holdfast status`);
  return client.create<Job>(requestedJob(cronJob, `run-${randomBytes(3).toString('hex')}`));
}
