/**
 * The one sidecar of a pod that runs a service's image. It is the SQL proxy, delays a stateful pod's termination until the pod is
 * drained, or does both. It is a native sidecar, so it stops after the service's container and lets a Job finish. Pure.
 */
import type { Container, EnvVar, Volume } from 'kubernetes-types/core/v1.js';
import { defined, nonEmpty } from '@holdfast/base';
import { hasSqlProxy, type App, type Service } from '@holdfast/spec';
import { OWN_SECURITY, ownResources, podFieldVariable, seconds, type Images } from './container-settings.ts';
import { effectiveDrainTime } from './drain-time.ts';
import { ANNOTATIONS, namesOf, PORTS, PROXY_METRICS_PORT_NAME, SIDECAR_NAMES } from './names.ts';
import { ownLiveness, sidecarReadiness } from './own-probes.ts';
import {
  databaseUrl,
  proxyVariables,
  SESSION_TOKEN_FILE,
  SESSION_TOKEN_FOLDER,
} from './service-environment.ts';
import { serviceLogin } from './url-keys.ts';
import { PROXY_HOST } from './sql-proxy-settings.ts';

export type SidecarImage = Pick<Images, 'holdfast' | 'pullPolicy'>;

/** Extra containers and volumes for a service's pod or a migration pod. */
export interface PodAddition {
  readonly initContainers: Container[];
  readonly volumes: Volume[];
}

/** What one of the sidecar's two jobs adds to it. */
interface SidecarPart extends Required<Pick<Container, 'env' | 'ports' | 'lifecycle' | 'volumeMounts'>> {
  readonly volumes: Volume[];
}

const MEBIBYTE = 1024 ** 2;
const DRAIN_RESOURCES = ownResources(10, 32 * MEBIBYTE, 128 * MEBIBYTE);
/** The limit leaves room for several hundred connections that stream results, because reaching it would cut them all. */
const PROXY_RESOURCES = ownResources(25, 48 * MEBIBYTE, 256 * MEBIBYTE);

/** The sidecar runs next to every instance, so it gets fewer threads and smaller heaps. */
const SMALL_PROCESS: EnvVar[] = [
  { name: 'NODE_OPTIONS', value: '--max-semi-space-size=1 --v8-pool-size=1' },
  { name: 'MALLOC_ARENA_MAX', value: '1' },
  { name: 'UV_THREADPOOL_SIZE', value: '1' },
];

/** Returns nothing for a service that needs neither. */
export function instanceSidecar(app: App, service: Service, image: SidecarImage): PodAddition {
  const revision = podFieldVariable('HOLDFAST_REVISION', `metadata.annotations['${ANNOTATIONS.template}']`);
  const proxy = proxyPart(app, service, [revision]);
  // One thread does both jobs.
  const port = proxy === undefined ? PORTS.drain : PORTS.proxyMetrics;
  const probes = { readinessProbe: sidecarReadiness(port), livenessProbe: ownLiveness(port) };
  return sidecar(image, drainPart(app, service), proxy, probes);
}

/** A single command has no users to drain. */
export function commandSidecar(app: App, service: Service, image: SidecarImage): PodAddition {
  // `holdfast run` uses the image of a running pod, whose release may lack the usual path.
  const livenessProbe = ownLiveness(PORTS.proxyMetrics, '/metrics');
  return sidecar(image, undefined, proxyPart(app, service), { livenessProbe });
}

/** Recognizes a sidecar with the proxy, whichever name and release it has. */
export function isSqlProxy({
  ports = [],
}: {
  readonly ports?: readonly { readonly name?: string }[];
}): boolean {
  return ports.some(({ name }) => name === PROXY_METRICS_PORT_NAME);
}

function sidecar(
  { holdfast, pullPolicy }: SidecarImage,
  drain: SidecarPart | undefined,
  proxy: SidecarPart | undefined,
  probes: Pick<Container, 'readinessProbe' | 'livenessProbe'>,
): PodAddition {
  const parts = [drain, proxy].filter((part) => part !== undefined);
  if (parts.length === 0) return { initContainers: [], volumes: [] };
  const container: Container = {
    name: drain === undefined ? SIDECAR_NAMES.proxyOnly : SIDECAR_NAMES.stateful,
    image: holdfast,
    imagePullPolicy: pullPolicy,
    restartPolicy: 'Always',
    args: [proxy === undefined ? 'drain' : 'sidecar'],
    env: [...parts.flatMap(({ env }) => env), ...SMALL_PROCESS],
    ports: parts.flatMap(({ ports }) => ports),
    lifecycle: { ...drain?.lifecycle, ...proxy?.lifecycle },
    ...probes,
    ...defined({ volumeMounts: nonEmpty(parts.flatMap(({ volumeMounts }) => volumeMounts)) }),
    resources: proxy === undefined ? DRAIN_RESOURCES : PROXY_RESOURCES,
    securityContext: OWN_SECURITY,
  };
  return { initContainers: [container], volumes: parts.flatMap(({ volumes }) => volumes) };
}

/** After this many seconds without a listener, the kubelet restarts the sidecar. */
const LISTENS_WITHIN_SECONDS = 120;

/**
 * The kubelet starts the next container only after this hook. A startup probe would do that too, but only once a second. The sidecar
 * opens this port last.
 */
const UNTIL_LISTENING = [
  'timeout',
  String(LISTENS_WITHIN_SECONDS),
  'bash',
  '-c',
  `until : <>/dev/tcp/${PROXY_HOST}/${PORTS.proxyMetrics}; do sleep 0.05; done 2>/dev/null`,
];

function proxyPart(app: App, service: Service, env: readonly EnvVar[] = []): SidecarPart | undefined {
  if (!hasSqlProxy(app, service)) return undefined;
  return {
    env: [
      databaseUrl(app, serviceLogin(app, service)),
      { name: 'HOLDFAST_AGENTS', value: namesOf(app.name).agents },
      ...proxyVariables(app, service),
      { name: 'HOLDFAST_STATEMENTS_OF', value: service.name },
      ...env,
    ],
    ports: [{ name: PROXY_METRICS_PORT_NAME, containerPort: PORTS.proxyMetrics }],
    lifecycle: { postStart: { exec: { command: UNTIL_LISTENING } } },
    volumeMounts: [],
    volumes: [],
  };
}

/** With handoff, the sidecar also asks the instance whether all its sessions have moved. */
const SESSION_VARIABLES = [
  { name: 'HOLDFAST_SESSION_PORT', value: String(PORTS.sessions) },
  { name: 'HOLDFAST_SESSION_TOKEN_FILE', value: SESSION_TOKEN_FILE },
];

/** The mount of the token that authenticates handoff requests. */
export const SESSION_TOKEN_MOUNT = { name: 'sessions', mountPath: SESSION_TOKEN_FOLDER, readOnly: true };

function sessionToken(app: App, service: string): Volume {
  const secret = { secretName: namesOf(app.name).sessions, items: [{ key: service, path: 'token' }] };
  return { name: SESSION_TOKEN_MOUNT.name, secret };
}

/**
 * The kubelet runs a sidecar's preStop hook as soon as the pod starts terminating, but not when it only restarts the
 * service's container. Nothing on the network can write to this volume, so the file proves a termination without a
 * secret in the pod spec.
 */
const TERMINATION_MOUNT = { name: 'termination', mountPath: '/var/run/holdfast-termination' };
const TERMINATION_FILE = `${TERMINATION_MOUNT.mountPath}/begun`;

function drainPart(app: App, service: Service): SidecarPart | undefined {
  if (service.stateful === undefined) return undefined;
  const names = namesOf(app.name);
  const { handoff } = service.stateful;
  return {
    env: [
      { name: 'HOLDFAST_SERVICE', value: service.name },
      podFieldVariable('INSTANCE', 'metadata.name'),
      { name: 'HOLDFAST_ROUTERS', value: names.routers },
      { name: 'HOLDFAST_DRAIN', value: `${seconds(effectiveDrainTime(service))}s` },
      { name: 'HOLDFAST_TOKEN_FILE', value: '/var/run/holdfast-internal/token' },
      { name: 'HOLDFAST_TERMINATION_FILE', value: TERMINATION_FILE },
      ...(handoff ? SESSION_VARIABLES : []),
    ],
    ports: [{ name: 'drain', containerPort: PORTS.drain }],
    lifecycle: { preStop: { exec: { command: ['touch', TERMINATION_FILE] } } },
    volumeMounts: [
      { name: 'internal', mountPath: '/var/run/holdfast-internal', readOnly: true },
      TERMINATION_MOUNT,
      ...(handoff ? [SESSION_TOKEN_MOUNT] : []),
    ],
    volumes: [
      { name: 'internal', secret: { secretName: names.internal } },
      // The volume is in memory, because node autoscalers do not evict a pod with a volume on the node's disk.
      { name: TERMINATION_MOUNT.name, emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } },
      ...(handoff ? [sessionToken(app, service.name)] : []),
    ],
  };
}
