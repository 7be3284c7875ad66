/** The pieces that pods of every kind share. They pass the restricted Pod Security Standard. */
import type {
  EnvVar,
  Probe,
  ResourceRequirements,
  SecurityContext,
  TopologySpreadConstraint,
} from 'kubernetes-types/core/v1.js';
import type { Resources } from '../../../app/model.ts';
import { ZONE_LABEL } from './names.ts';

/** The user that Holdfast's own images run as, and the group that owns their volumes. */
export const HOLDFAST_USER = 10_001;

export const CONTAINER_SECURITY: SecurityContext = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
};

/** For containers of Holdfast's own, which write into volumes only. */
export const OWN_SECURITY: SecurityContext = {
  ...CONTAINER_SECURITY,
  readOnlyRootFilesystem: true,
  runAsNonRoot: true,
  runAsUser: HOLDFAST_USER,
  runAsGroup: HOLDFAST_USER,
};

/** What Holdfast's images are called on this cluster. */
export interface Images {
  readonly holdfast: string;
  readonly database: string;
  readonly pullPolicy: string;
}

/** Volumes that an autoscaler of nodes may throw away with the pod; without a word it would keep the node for them. */
export const LOCAL_VOLUMES = 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes';

/**
 * Prefers different nodes and zones for the pods of one part. Each revision counts by itself, so that old pods don't skew a release.
 * It is no requirement, because a full node would then keep pods pending. It is no anti-affinity, for which GKE Autopilot demands
 * larger CPU requests.
 * @param lacksZones The scheduler skips all preferences on a node that lacks the label of any of them, so the zone is left out then.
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

/** Requests, and for memory a limit: a CPU that is free may be used. */
export function resources(wanted: Resources | undefined, usual: Required<Resources>): ResourceRequirements {
  const { cpu = usual.cpu, memory = usual.memory } = wanted ?? {};
  return {
    requests: { cpu: milliCores(cpu), memory: binarySize(memory) },
    ...(wanted?.memory === undefined ? {} : { limits: { memory: binarySize(memory) } }),
  };
}

/** What a part of Holdfast itself needs, with a bound on its memory. */
export function ownResources(cpu: number, memory: number, limit: number): ResourceRequirements {
  return {
    requests: { cpu: milliCores(cpu), memory: binarySize(memory) },
    limits: { memory: binarySize(limit) },
  };
}

/** The way in which the API server itself writes it: `250m`, `2`. @param cores in thousandths */
export function milliCores(cores: number): string {
  return cores % 1000 === 0 ? String(cores / 1000) : `${cores}m`;
}

/** The way in which the API server itself writes it: `256Mi`, `1Gi`. @param bytes a whole number */
export function binarySize(bytes: number): string {
  const units = ['', 'Ki', 'Mi', 'Gi', 'Ti'];
  const scale = (value: number, unit: number): string =>
    value > 0 && value % 1024 === 0 && unit + 1 < units.length
      ? scale(value / 1024, unit + 1)
      : `${value}${units[unit]}`;
  return scale(bytes, 0);
}

/** Whole seconds, rounded up. */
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
