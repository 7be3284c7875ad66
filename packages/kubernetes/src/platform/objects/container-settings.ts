/** Building blocks for containers and pods. The security contexts satisfy the restricted Pod Security Standard. */
import type {
  EnvVar,
  Probe,
  ResourceRequirements,
  SecurityContext,
  TopologySpreadConstraint,
} from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import type { App, Service } from '@holdfast/spec';
import { ZONE_LABEL } from './names.ts';

/** The user that Holdfast's own images run as, and the group that owns their volumes. */
export const HOLDFAST_USER = 10_001;

export const CONTAINER_SECURITY: SecurityContext = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
};

/** The security context of Holdfast's own containers, which only write to volumes. */
export const OWN_SECURITY: SecurityContext = {
  ...CONTAINER_SECURITY,
  readOnlyRootFilesystem: true,
  runAsNonRoot: true,
  runAsUser: HOLDFAST_USER,
  runAsGroup: HOLDFAST_USER,
};

/** The names of Holdfast's images on this cluster. */
export interface Images {
  readonly holdfast: string;
  readonly database: string;
  readonly pullPolicy: string;
}

/**
 * The annotation that lists the volumes that a node autoscaler may discard. Without it, they would keep the node from
 * being removed.
 */
export const LOCAL_VOLUMES = 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes';

/** Keeps node autoscalers from evicting a pod to pack nodes. A drain by an administrator or an upgrade still does. */
export const NOT_CONSOLIDATED: Readonly<Record<string, string>> = {
  'karpenter.sh/do-not-disrupt': 'true',
  'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
};

/**
 * Prefers different nodes and zones for a component's pods. Each revision is counted separately, so that old pods do
 * not skew a rollout. It is a preference, because a requirement would leave pods pending when a node is full. It is not
 * anti-affinity, for which GKE Autopilot demands larger CPU requests.
 * @param lacksZones leaves out the zone, because the scheduler ignores all constraints on a node that lacks the label
 * of any of them
 */
export function spread(
  labels: Record<string, string>,
  lacksZones: boolean | undefined,
): TopologySpreadConstraint[] {
  const keys = [...(lacksZones === true ? [] : [ZONE_LABEL]), 'kubernetes.io/hostname'];
  return keys.map((topologyKey) => ({
    maxSkew: 1,
    topologyKey,
    whenUnsatisfiable: 'ScheduleAnyway',
    labelSelector: { matchLabels: labels },
    matchLabelKeys: ['pod-template-hash'],
  }));
}

/**
 * Returns the requests and limits. The user's memory request is also the default limit. CPU has no default limit, so
 * that idle CPU can be used.
 */
export function resources(given: Service['resources'], usual: Amounts): ResourceRequirements {
  const desired = given ?? {};
  const limits = { ...defined({ memory: desired.memory }), ...desired.limits };
  // Kubernetes rejects a request above its limit, which a default must not cause.
  const request = (key: keyof Amounts): number =>
    desired[key] ?? Math.min(usual[key], limits[key] ?? Infinity);
  const requests = quantities({ cpu: request('cpu'), memory: request('memory') });
  return Object.keys(limits).length === 0 ? { requests } : { requests, limits: quantities(limits) };
}

/** CPU in millicores, and memory in bytes. */
interface Amounts {
  readonly cpu: number;
  readonly memory: number;
}

function quantities({ cpu, memory }: Partial<Amounts>): Record<string, string> {
  return {
    ...(cpu === undefined ? {} : { cpu: milliCores(cpu) }),
    ...(memory === undefined ? {} : { memory: binarySize(memory) }),
  };
}

/** Returns the requests and the memory limit of one of Holdfast's own containers. */
export function ownResources(cpu: number, memory: number, limit: number): ResourceRequirements {
  return {
    requests: { cpu: milliCores(cpu), memory: binarySize(memory) },
    limits: { memory: binarySize(limit) },
  };
}

/**
 * Formats CPU in the API server's canonical form, such as `250m` or `2`.
 * @param cores in millicores
 */
export function milliCores(cores: number): string {
  return cores % 1000 === 0 ? String(cores / 1000) : `${cores}m`;
}

/**
 * Formats a size in the API server's canonical form, such as `256Mi` or `1Gi`.
 * @param bytes a whole number
 */
export function binarySize(bytes: number): string {
  const units = ['', 'Ki', 'Mi', 'Gi', 'Ti'];
  const scale = (value: number, unit: number): string =>
    value > 0 && value % 1024 === 0 && unit + 1 < units.length
      ? scale(value / 1024, unit + 1)
      : `${value}${units[unit]}`;
  return scale(bytes, 0);
}

/** Converts ms to whole seconds, rounding up. */
export function seconds(ms: number): number {
  return Math.ceil(ms / 1000);
}

export function httpProbe(
  path: string,
  port: string | number,
  headers: Readonly<Record<string, string>> = {},
): Probe {
  const httpHeaders = Object.entries(headers).map(([name, value]) => ({ name, value }));
  return { httpGet: { path, port, scheme: 'HTTP', ...(httpHeaders.length === 0 ? {} : { httpHeaders }) } };
}

/** Returns a variable that takes its value from a field of the pod, such as `status.podIP`. */
export function podFieldVariable(name: string, fieldPath: string): EnvVar {
  return { name, valueFrom: { fieldRef: { fieldPath } } };
}

/** Returns a variable that holds JSON. Kubernetes expands `$(NAME)` and `$$` in a value, so each `$` is escaped. */
export function jsonVariable(name: string, json: string): EnvVar {
  return { name, value: json.replaceAll('$', '\\u0024') };
}

/** Applies `database.image`. Migrations use it too, so that their shadow server is of the same series. */
export function imagesOf({ database }: App, images: Images): Images {
  const image = database?.topology === 'external' ? undefined : database?.image;
  return image === undefined ? images : { ...images, database: image };
}
