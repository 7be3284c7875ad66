/** The fields that Holdfast reads from Kubernetes objects, and helpers to read them. */
import type { KubeObject } from '@holdfast/kube';
import type { AppSpec } from '@holdfast/spec';
import { PORTS, SERVICE_LABEL, ZONE_LABEL } from '../objects/names.ts';

export interface Condition {
  readonly type: string;
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

export interface AppObject extends KubeObject {
  /** The content of `holdfast.yaml`. The CRD guarantees its shape, but only parsing it shows that it is valid. */
  readonly spec: AppSpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

export interface ContainerState {
  readonly waiting?: { readonly reason?: string; readonly message?: string };
  readonly running?: { readonly startedAt?: string };
  readonly terminated?: {
    readonly exitCode: number;
    readonly reason?: string;
    readonly message?: string;
    readonly startedAt?: string;
    readonly finishedAt?: string;
  };
}

export interface ContainerStatus {
  readonly name: string;
  readonly ready: boolean;
  readonly started?: boolean;
  readonly restartCount: number;
  readonly state?: ContainerState;
  readonly lastState?: ContainerState;
}

export interface ContainerSpec {
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
  readonly name: string;
  readonly image: string;
  readonly imagePullPolicy?: string;
  readonly livenessProbe?: { readonly httpGet?: { readonly path: string; readonly port: string | number } };
  readonly ports?: readonly { readonly name?: string; readonly containerPort: number }[];
  readonly readinessProbe?: {
    readonly timeoutSeconds?: number;
    readonly httpGet?: {
      readonly path: string;
      readonly port?: string | number;
      readonly httpHeaders?: readonly { readonly name: string; readonly value: string }[];
    };
  };
  readonly startupProbe?: {
    readonly periodSeconds?: number;
    readonly failureThreshold?: number;
    readonly terminationGracePeriodSeconds?: number;
  };
}

export interface Pod extends KubeObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly nodeSelector?: Readonly<Record<string, string>>;
    readonly affinity?: Readonly<Record<string, unknown>>;
    readonly tolerations?: readonly { readonly key?: string; readonly tolerationSeconds?: number }[];
    readonly initContainers?: readonly ContainerSpec[];
    readonly containers?: readonly ContainerSpec[];
    readonly volumes?: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[];
  };
  readonly status?: {
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly podIP?: string;
    readonly startTime?: string;
    readonly conditions?: readonly Condition[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}

export interface Deployment extends KubeObject {
  readonly spec: { readonly replicas?: number; readonly progressDeadlineSeconds?: number };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly readyReplicas?: number;
    readonly availableReplicas?: number;
    readonly conditions?: readonly Condition[];
  };
}

export interface StatefulSet extends KubeObject {
  readonly spec: {
    readonly replicas?: number;
    readonly updateStrategy?: { readonly type?: string };
    readonly template?: {
      readonly metadata?: { readonly annotations?: Readonly<Record<string, string>> };
      readonly spec: {
        readonly containers: readonly ContainerSpec[];
        readonly topologySpreadConstraints?: readonly { readonly whenUnsatisfiable: string }[];
      };
    };
  };
  readonly status?: { readonly observedGeneration?: number; readonly updateRevision?: string };
}

export interface HorizontalPodAutoscaler extends KubeObject {
  readonly status?: { readonly conditions?: readonly Condition[] };
}

export interface Job extends KubeObject {
  readonly status?: {
    readonly active?: number;
    readonly failed?: number;
    readonly conditions?: readonly Condition[];
  };
}

export interface Secret extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

export interface ConfigMap extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

export interface Node extends KubeObject {
  readonly spec?: {
    readonly unschedulable?: boolean;
    readonly taints?: readonly { readonly key: string; readonly effect: string }[];
  };
  readonly status?: {
    readonly conditions?: readonly Condition[];
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  };
}

export interface PersistentVolumeClaim extends KubeObject {
  readonly spec?: {
    readonly accessModes?: readonly string[];
    readonly storageClassName?: string;
    readonly resources?: { readonly requests?: { readonly storage?: string } };
  };
  readonly status?: {
    readonly phase?: string;
    readonly capacity?: { readonly storage?: string };
    readonly conditions?: readonly Condition[];
  };
}

export function conditionOf(
  object: { readonly status?: { readonly conditions?: readonly Condition[] } },
  type: string,
): Condition | undefined {
  return object.status?.conditions?.find((condition) => condition.type === type);
}

/** Returns whether a condition exists and is `True`. */
export function isConditionTrue(object: Parameters<typeof conditionOf>[0], type: string): boolean {
  return conditionOf(object, type)?.status === 'True';
}

/** Returns whether a pod's node is unreachable. Such a pod may still be running. */
export function isOnUnreachableNode(pod: Pod, silent: ReadonlySet<string>): boolean {
  return pod.spec.nodeName !== undefined && silent.has(pod.spec.nodeName);
}

/** Returns the main port of an instance, which may be of an earlier revision than the spec. */
export function mainPortOf({ metadata, spec }: Pod): number {
  const own = spec.containers?.find(({ name }) => name === metadata.labels?.[SERVICE_LABEL]);
  return own?.ports?.find(({ name }) => name === 'http' || name === 'tcp')?.containerPort ?? PORTS.service;
}

/** Parses a timestamp into ms since the epoch. */
export function time(text: string | undefined): number | undefined {
  return text === undefined ? undefined : Date.parse(text);
}

/** Returns the zone of each node that has one, by node name. */
export function zonesOf(nodes: readonly Node[]): ReadonlyMap<string, string> {
  const zoneOf = ({ metadata: { name, labels } }: Node): [string, string][] => {
    const zone = labels?.[ZONE_LABEL];
    return zone === undefined ? [] : [[name, zone]];
  };
  return new Map(nodes.flatMap(zoneOf));
}

/** Returns the names of the nodes that are not ready. Their pods may still be running. */
export function unreachableNodes(nodes: readonly Node[]): ReadonlySet<string> {
  return new Set(
    nodes.filter((node) => conditionOf(node, 'Ready')?.status !== 'True').map((n) => n.metadata.name),
  );
}

/** The reason in the `Ready` condition of a node that only the controller's probes have missed. */
export const ONLY_SILENT = 'OnlySilent';

/** Returns the unreachable nodes for which Kubernetes has evidence too. Only on these may anything be deleted. */
export function lostNodes(nodes: readonly Node[]): ReadonlySet<string> {
  return unreachableNodes(nodes.filter((node) => conditionOf(node, 'Ready')?.reason !== ONLY_SILENT));
}

/** Returns whether a Job has completed or failed. */
export function isFinished(job: Job): boolean {
  return isConditionTrue(job, 'Complete') || isConditionTrue(job, 'Failed');
}
