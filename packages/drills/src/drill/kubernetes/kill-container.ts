/** Kills all processes in one of Holdfast's own containers at once, as a crash would, or harms them for a while. */
import { PassThrough } from 'node:stream';
import { pollUntil } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeClient, type KubeObject, type ObjectRef } from '@holdfast/kube';
import type { CoordinationLease } from '@holdfast/kube/controllers';
import { CONTROLLER_LEASE, CONTROLLERS, type Pod } from '@holdfast/kubernetes/drills';
import type { TemporaryFault } from '../faults/temporary-faults.ts';

export interface KilledContainer {
  readonly pod: ObjectRef;
  readonly container: string;
}

/** PID 1 cannot be killed from inside the container. It is tini, which exits when its child dies. */
const KILL_ALL = ['/bin/sh', '-c', 'kill -9 -1'];
const PAUSE = 100;
/** How long the kubelet may take to report the exit, in ms. */
const ENDED_WITHIN = 15_000;
/** How long a new leader may take, which includes the expiry of the old lease, in ms. */
const ELECTION_TIMEOUT = 60_000;
/** The exit code after SIGKILL. A fault may kill the container, and with it the command that injects the fault. */
const ENDED_WITH_CONTAINER = 137;
/** A temporary fault ends within this many ms. The longest is a freeze that outlasts a failover timeout of 60 s. */
const FAULT_TIMEOUT = 120_000;

/** Resolves when the fault has ended, or with a description of what went wrong. */
export async function injectInto(
  client: KubeClient,
  into: KilledContainer,
  fault: TemporaryFault,
): Promise<string | undefined> {
  const ignored = new PassThrough().resume();
  const streams = { stdout: ignored, stderr: ignored, signal: AbortSignal.timeout(FAULT_TIMEOUT) };
  const code = await client.exec({ ...into, command: fault('container') }, streams);
  if (code === 0 || code === ENDED_WITH_CONTAINER) return undefined;
  return `the processes of ${into.pod.name} could not be reached: ${code === undefined ? 'no exit code' : `exit code ${code}`}`;
}

/** @returns a description of what went wrong, if anything */
export async function killContainer(
  client: KubeClient,
  { pod, container }: KilledContainer,
  signal: AbortSignal,
): Promise<string | undefined> {
  const before = await runIdOf(client, { pod, container });
  await client.exec({ pod, container, command: KILL_ALL });
  const hasEnded = async (): Promise<boolean> => (await runIdOf(client, { pod, container })) !== before;
  if (await pollUntil(hasEnded, { interval: PAUSE, timeout: ENDED_WITHIN, signal })) return undefined;
  return `the container ${container} of ${pod.name} could not be killed`;
}

/** Returns a value that changes whenever the container exits or restarts. */
async function runIdOf(client: KubeClient, { pod, container }: KilledContainer): Promise<string> {
  const found = await client.get<Pod>(RESOURCE_TYPES.Pod, pod);
  const status = found?.status?.containerStatuses?.find(({ name }) => name === container);
  return JSON.stringify([found?.metadata.uid, status?.state?.running, status?.restartCount]);
}

/** Kills the leading controller. Resolves once there is a leader again, or with a description of what went wrong. */
export async function killLeader(client: KubeClient, signal: AbortSignal): Promise<string | undefined> {
  const pod = await leaderOf(client);
  if (pod === undefined) return 'no controller is the leader';
  const problem = await killContainer(client, { pod, container: 'controller' }, signal);
  return problem ?? (await untilLeaderElected(client, pod, signal));
}

async function leaderOf(client: KubeClient): Promise<ObjectRef | undefined> {
  const { items } = await client.list<KubeObject>(RESOURCE_TYPES.Pod, CONTROLLERS);
  const namespace = items[0]?.metadata.namespace;
  if (namespace === undefined) return undefined;
  const lease = await client.get<CoordinationLease>(RESOURCE_TYPES.Lease, {
    namespace,
    name: CONTROLLER_LEASE,
  });
  const name = lease?.spec?.holderIdentity ?? '';
  return name === '' ? undefined : { namespace, name };
}

async function untilLeaderElected(
  client: KubeClient,
  { namespace }: ObjectRef,
  signal: AbortSignal,
): Promise<string | undefined> {
  const renewed = async (): Promise<string | undefined> =>
    (await client.get<CoordinationLease>(RESOURCE_TYPES.Lease, { namespace, name: CONTROLLER_LEASE }))?.spec
      ?.renewTime;
  const last = await renewed();
  const hasLeader = async (): Promise<boolean> => (await renewed()) !== last;
  if (await pollUntil(hasLeader, { interval: PAUSE, timeout: ELECTION_TIMEOUT, signal })) return undefined;
  return 'no controller became the leader again';
}
