/** Runs one command in a new pod with a service's image and environment, and removes the pod afterwards. */
import { randomBytes } from 'node:crypto';
import { PassThrough } from 'node:stream';
import type { ReadStream } from 'node:tty';
import { messageOf, OperationError, pollUntil, UserError } from '@holdfast/base';
import { requireVolume, type OneOffCommand, type Target, type VolumeCommand } from '@holdfast/client';
import { requireService } from '@holdfast/engine/status';
import { RESOURCE_TYPES, unlessForbidden, type ExecStreams, type KubeClient } from '@holdfast/kube';
import type { App, Service } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import { JOB_LABEL, runOf } from '../platform/jobs/observe-jobs.ts';
import type { Manifest } from '../platform/objects/manifest.ts';
import { namesOf } from '../platform/objects/names.ts';
import type { ConfigMap, Job, PersistentVolumeClaim, Pod } from '../platform/observe/kinds.ts';
import { refusalOf } from '../platform/observe/pod-refusal.ts';
import { readRefusal } from '../platform/read-refusal.ts';
import { podProblem } from '../platform/observe/pod-problem.ts';
import { newestSidecarImage } from '../platform/observe/sql-proxy-container.ts';
import { stateEntryValue } from '../platform/state/state-encoding.ts';
import { besideVolumes } from '../platform/volumes/one-node.ts';
import { claimName } from '../platform/volumes/volume-claims.ts';
import { oneNodeVolumes } from '../platform/volumes/volume-problems.ts';
import { readApp } from './app-access.ts';
import { PACE } from './app-control.ts';
import { appSelector, listPods } from './app-pods.ts';
import { findClusterApp, type ClusterApp } from './connection.ts';
import { requireExec } from './database-access.ts';
import {
  CONTAINER,
  HEARTBEAT,
  oneOffJob,
  START_SECONDS,
  STOP_LINE,
  VOLUME_PATH,
  volumePod,
  waitingPod,
} from './one-off-job.ts';
import { runScript, type ExecScript } from './run-script.ts';

type PodCommand = Pick<OneOffCommand, 'command' | 'streams'>;

/** The time between two heartbeats, in ms. */
const HEARTBEAT_INTERVAL = 10_000;

/** @returns the command's exit code */
export async function runOnCluster(target: Target, request: OneOffCommand): Promise<number> {
  const cluster = await findClusterApp(target);
  const { client, ref } = cluster;
  const object = await readApp(client, ref);
  // Like the migrations, a migrator's command belongs to the desired spec, which may be stuck on a failed migration.
  const app = appFromData((request.migrator ? undefined : await activeSpec(cluster)) ?? object.spec);
  const own = requireService(app, request.service);
  const service: Service = request.migrator ? { ...own, changesSchema: true } : own;
  target.notify(`starting a pod with ${service.image}`);
  const pod = waitingPod(app, service, newestSidecarImage(await listPods(client, ref)));
  return runInJob(client, await placed(cluster, app, oneOffJob(object, app, pod, suffix())), request, target);
}

/** @returns the command's exit code */
export async function runInClusterVolume(target: Target, request: VolumeCommand): Promise<number> {
  const cluster = await findClusterApp(target);
  const { client, ref } = cluster;
  const object = await readApp(client, ref);
  const app = appFromData((await activeSpec(cluster)) ?? object.spec);
  const volume = requireVolume(app, request);
  const name = claimName(app, volume, request.instance);
  if ((await client.get(RESOURCE_TYPES.PersistentVolumeClaim, { ...ref, name })) === undefined)
    throw new UserError(`the claim ${name} does not exist yet; it is created when its instance first starts`);
  const service = requireService(app, volume.services[0] ?? '');
  target.notify(`starting a pod with ${service.image}`);
  const job = oneOffJob(object, app, volumePod(app, service, name, request.instance), suffix());
  return runInJob(
    client,
    await placed(cluster, app, job),
    { command: request.command(VOLUME_PATH), streams: () => request.streams },
    target,
  );
}

export function suffix(): string {
  return randomBytes(4).toString('hex');
}

export async function runInJob(
  client: KubeClient,
  manifest: Manifest,
  request: PodCommand,
  target: Target,
): Promise<number> {
  const job = await client.create<Job>(manifest);
  try {
    const pod = await runningPod(client, job, target);
    await client.mergePatch(RESOURCE_TYPES.Job, job.metadata, { spec: { activeDeadlineSeconds: null } });
    const code = await runInPod(client, pod, request, target);
    if (code !== undefined) return code;
    throw new OperationError(
      'the command was cut off, so its outcome is unknown: it was interrupted, or its pod or connection was lost',
    );
  } finally {
    await client
      .remove(RESOURCE_TYPES.Job, job.metadata)
      .catch((error: unknown) => target.notify(`warning: ${messageOf(error)}; the Job removes itself`));
  }
}

async function activeSpec({ client, ref }: ClusterApp): Promise<unknown> {
  const name = namesOf(ref.name).memory;
  const state = await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, { ...ref, name });
  return stateEntryValue(state?.data?.['inForce']);
}

async function runningPod(client: KubeClient, job: Job, { interrupted, notify }: Target): Promise<Pod> {
  const { name, namespace = '' } = job.metadata;
  const selector = { namespace, labelSelector: `${JOB_LABEL}=${name}` };
  let reported: string | undefined;
  const find = async (): Promise<Pod | undefined> => {
    const { items: pods } = await client.list<Pod>(RESOURCE_TYPES.Pod, selector);
    const refusal = pods.length === 0 ? refusalOf(await readRefusal(client, job, pods)) : undefined;
    if (refusal !== undefined) throw new OperationError(`the command cannot start. ${refusal}`);
    const failure = pods.map((pod) => podProblem(pod, new Set())).find((one) => one?.failed === true);
    if (failure !== undefined) throw new OperationError(`the pod cannot start: ${failure.text}`);
    const { problem } = runOf(job, { pods, silent: new Set(), now: Date.now() });
    if (problem !== undefined && problem !== reported) notify(`waiting for the pod: ${(reported = problem)}`);
    return pods.find(({ status }) => status?.phase === 'Running');
  };
  const pod = await pollUntil(find, { interval: PACE, timeout: START_SECONDS * 1000, signal: interrupted });
  if (interrupted.aborted) throw new OperationError('interrupted before the command started');
  if (pod === undefined) throw new OperationError(`the pod has not started within ${START_SECONDS} s`);
  return pod;
}

/** The first interruption sends SIGTERM to the command, and the second one abandons it. */
async function runInPod(
  client: KubeClient,
  { metadata: pod }: Pod,
  request: PodCommand,
  { interrupted, hurried }: Target,
): Promise<number | undefined> {
  if (interrupted.aborted) throw new OperationError('interrupted before the command started');
  const streams = request.streams();
  const shell = (script: string, args: readonly string[], to: ExecStreams): Promise<number | undefined> =>
    client
      .exec({ pod, container: CONTAINER, command: ['/bin/sh', '-c', script, 'holdfast', ...args] }, to)
      .catch(requireExec);
  const beats = new PassThrough();
  const discarded = new PassThrough().resume();
  const ended = new AbortController();
  const timer = setInterval(() => beats.write('\n'), HEARTBEAT_INTERVAL);
  beats.write('\n');
  interrupted.addEventListener('abort', () => beats.write(`${STOP_LINE}\n`), { signal: ended.signal });
  const heartbeat = { stdin: beats, stdout: discarded, stderr: discarded, signal: ended.signal };
  // Whatever breaks this connection also ends the command, which reports it.
  const beating = shell(HEARTBEAT, [], heartbeat).catch(() => undefined);
  // In raw mode, keys such as Ctrl-C reach the pod's terminal.
  const keyboard = streams.terminal && (streams.stdin as ReadStream).setRawMode(true);
  try {
    // The shell exits with 127 for a missing program, and leaves the arguments as they are.
    const script = streams.terminal ? 'exec "$@"' : 'trap : TERM; (exec "$@")';
    const withCommand: ExecScript = (whole, to) => shell(whole, request.command, to);
    return await runScript(withCommand, { script, linger: 'sleep 86400' }, { ...streams, signal: hurried });
  } finally {
    keyboard?.setRawMode(false);
    clearInterval(timer);
    ended.abort();
    await beating;
  }
}

/** Puts the Job on the node of its volumes. A user who may not list claims leaves that to the scheduler. */
async function placed({ client, ref }: ClusterApp, app: App, job: Manifest): Promise<Manifest> {
  if (app.volumes === undefined) return job;
  const claims = await client
    .list<PersistentVolumeClaim>(RESOURCE_TYPES.PersistentVolumeClaim, appSelector(ref))
    .catch(unlessForbidden);
  return besideVolumes(app, oneNodeVolumes(app, { claims: claims?.items ?? [], classes: [] }), job);
}
