/**
 * Finds Holdfast's own containers that may hang. The kubelet only says that a pod is unready, which has many causes, so the controller
 * repeats the liveness probe of such a pod. Pure.
 */
import { LIVE_PATH } from '@holdfast/base/liveness';
import { PROCESSES, type ProcessOn, type UnresponsiveProcess } from '@holdfast/engine/status';
import { SERVICE_LABEL } from '../objects/names.ts';
import type { ContainerSpec, Pod } from './kinds.ts';
import type { ReadinessProbe } from './readiness-probe.ts';

/** In ms. The result is there when the next reconciliation begins. */
const TIMEOUT = 4_000;

/** The process of each container with a readiness probe, by its command. */
const PROCESS_OF: Readonly<Partial<Record<string, ProcessOn<'kubernetes'>>>> = {
  agent: 'database-agent',
  router: 'router-daemon',
  ledger: 'ledger',
  sidecar: 'sql-proxy',
  drain: 'drain',
};

export interface LiveProbe extends ReadinessProbe {
  /** Names the process in the result. */
  readonly title: string;
  readonly component: string;
}

/** Returns the liveness probe of a container of Holdfast that runs but is unready, or undefined for any other pod. */
export function suspectProbe(pod: Pod): LiveProbe | undefined {
  const host = pod.status?.podIP;
  const suspect = unreadyOwnContainer(pod);
  if (host === undefined || suspect === undefined || pod.metadata.deletionTimestamp !== undefined)
    return undefined;
  const process = PROCESS_OF[suspect.args?.[0] ?? ''];
  const port = livePort(suspect);
  if (process === undefined || port === undefined) return undefined;
  const { title, component } = PROCESSES[process];
  return { host, port, path: LIVE_PATH, headers: {}, timeout: TIMEOUT, title, component };
}

/** In a service's pod, only the sidecar is Holdfast's. */
function unreadyOwnContainer({ metadata, spec, status }: Pod): ContainerSpec | undefined {
  const [containers, statuses] =
    metadata.labels?.[SERVICE_LABEL] === undefined
      ? [spec.containers, status?.containerStatuses]
      : [spec.initContainers, status?.initContainerStatuses];
  return containers?.find(({ name, livenessProbe }) => {
    const { started, ready } = statuses?.find((one) => one.name === name) ?? {};
    return livenessProbe?.httpGet?.path === LIVE_PATH && started === true && ready === false;
  });
}

function livePort({ livenessProbe, ports }: ContainerSpec): number | undefined {
  const port = livenessProbe?.httpGet?.port;
  return typeof port === 'number' ? port : ports?.find(({ name }) => name === port)?.containerPort;
}

/** @param probed the results of the probes, by pod name */
export function unresponsiveContainers(
  pods: readonly Pod[],
  probed: ReadonlyMap<string, string> | undefined,
): UnresponsiveProcess[] {
  return pods.flatMap((pod) => {
    const part = pod.metadata.name;
    const reason = probed?.get(pod.metadata.name);
    const probe = reason === undefined ? undefined : suspectProbe(pod);
    return probe === undefined || reason === undefined ? [] : [{ part, component: probe.component, reason }];
  });
}
