/** Explains why a running instance has become unready. The kubelet only records that its probe fails. Pure. */
import { SERVICE_LABEL } from '../objects/names.ts';
import { isConditionTrue, mainPortOf, type ContainerSpec, type Pod } from './kinds.ts';

export interface ReadinessProbe {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** The timeout in ms. */
  readonly timeout: number;
}

/** Returns the probe that a service's running container is failing, or undefined for any other pod. */
export function failingProbe(pod: Pod): ReadinessProbe | undefined {
  const container = ownContainer(pod);
  const request = readinessRequest(pod);
  const { timeoutSeconds = 1 } = container?.readinessProbe ?? {};
  if (request === undefined || !isUnready(pod, container?.name)) return undefined;
  const host = pod.status?.podIP ?? '';
  const named = container?.ports?.find(({ name }) => name === container.readinessProbe?.httpGet?.port);
  return { host, port: named?.containerPort ?? mainPortOf(pod), ...request, timeout: timeoutSeconds * 1000 };
}

type ReadinessRequest = Pick<ReadinessProbe, 'path' | 'headers'>;

/** Returns undefined unless the pod's service has an HTTP probe. */
function readinessRequest(pod: Pod): ReadinessRequest | undefined {
  const { path, httpHeaders = [] } = ownContainer(pod)?.readinessProbe?.httpGet ?? {};
  const headers = Object.fromEntries(httpHeaders.map(({ name, value }) => [name, value]));
  return path === undefined ? undefined : { path, headers };
}

function ownContainer({ metadata, spec }: Pod): ContainerSpec | undefined {
  return spec.containers?.find(({ name }) => name === metadata.labels?.[SERVICE_LABEL]);
}

function isUnready(pod: Pod, container: string | undefined): boolean {
  const { started, ready } = pod.status?.containerStatuses?.find(({ name }) => name === container) ?? {};
  const isStaying = pod.metadata.deletionTimestamp === undefined && pod.status?.podIP !== undefined;
  return isStaying && started === true && ready === false && !isConditionTrue(pod, 'Ready');
}

/** @param probed the results of the controller's own probes, by pod name */
export function readinessProblem(
  pod: Pod,
  probed: ReadonlyMap<string, string> | undefined,
): string | undefined {
  const probe = failingProbe(pod);
  if (probe === undefined) {
    const { name, readinessProbe } = ownContainer(pod) ?? {};
    if (readinessProbe === undefined || !isUnready(pod, name)) return undefined;
    return 'exec' in readinessProbe ? 'health.command fails' : 'its port accepts no connections (health.tcp)';
  }
  return (
    probed?.get(pod.metadata.name) ?? `${probe.path} does not answer 2xx within ${probe.timeout / 1000} s`
  );
}
