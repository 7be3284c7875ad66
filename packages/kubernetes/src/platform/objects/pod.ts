/**
 * Builds the spec of every pod that Holdfast creates. A setting for all pods is one line in `podSpec`, and a setting for
 * one component is one more option in its call. Pure.
 */
import type { JobSpec, PodFailurePolicyRule } from 'kubernetes-types/batch/v1.js';
import type { PodSpec, Toleration } from 'kubernetes-types/core/v1.js';
import { defined } from '@holdfast/base';
import type { App, Placement } from '@holdfast/spec';
import type { ObjectMeta } from 'kubernetes-types/meta/v1.js';

/** The fields that a caller may set. Each accepts `undefined`, so no caller needs a spread, which would hide a misspelt key. */
type PodFields = {
  readonly [Key in Exclude<keyof PodSpec, ManagedField>]?: PodSpec[Key] | undefined;
};

type ManagedField =
  | 'automountServiceAccountToken'
  | 'enableServiceLinks'
  | 'imagePullSecrets'
  | 'securityContext';

export interface PodOptions extends PodFields {
  readonly containers: PodSpec['containers'];
  /** The user's placement for this component. By default it is the App's. */
  readonly placement?: Placement;
  /** Further labels, which `jobSpec` gives to the pod. */
  readonly labels?: Record<string, string>;
  /** Whether the pod listens on a port below 1024, which then needs no privilege. */
  readonly hasLowPort?: boolean;
  /** The group that owns the pod's volumes, and when the kubelet applies it. */
  readonly volumeOwner?: { readonly fsGroup: number; readonly fsGroupChangePolicy?: 'OnRootMismatch' };
  /** How long the pod stays on an unreachable node after Kubernetes has noticed, in seconds. `cluster-default` adds no toleration. */
  readonly deadNodeSeconds?: number | 'cluster-default';
}

export const DEAD_NODE_SECONDS = 5;

/** Kubernetes counts this sysctl as safe, because it affects only the pod's own network namespace. */
const UNPRIVILEGED_PORTS = { name: 'net.ipv4.ip_unprivileged_port_start', value: '0' };

/**
 * Returns a pod spec that passes the restricted Pod Security Standard. Only a pod with a `serviceAccountName` gets an API token.
 * Undefined fields and empty lists are left out, so an unused option never changes an existing pod.
 *
 * @example
 * podSpec(app, { containers: [container], nodeSelector: { disk: 'ssd' }, volumes: [{ name: 'scratch', emptyDir: {} }] });
 */
export function podSpec(app: Pick<App, 'imagePullSecrets' | 'placement'>, options: PodOptions): PodSpec {
  const {
    volumeOwner,
    deadNodeSeconds = DEAD_NODE_SECONDS,
    hasLowPort,
    labels: _,
    placement = app.placement,
    ...fields
  } = options;
  const { tolerations = [], containers, ...others } = placed(fields, placement);
  const spec: PodSpec = {
    automountServiceAccountToken: others.serviceAccountName !== undefined,
    enableServiceLinks: false,
    imagePullSecrets: app.imagePullSecrets.map((name) => ({ name })),
    tolerations: [...deadNodeTolerations(deadNodeSeconds, tolerations), ...tolerations],
    ...defined(others),
    securityContext: {
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
      ...volumeOwner,
      ...(hasLowPort === true ? { sysctls: [UNPRIVILEGED_PORTS] } : {}),
    },
    containers,
  };
  const entries = Object.entries(spec).filter(([, value]) => !Array.isArray(value) || value.length > 0);
  return Object.fromEntries(entries) as unknown as PodSpec;
}

/** Adds the user's placement. Each kind of affinity that it has replaces Holdfast's own. */
function placed<Fields extends PodFields>(fields: Fields, placement: Placement | undefined): Fields {
  if (placement === undefined) return fields;
  const { nodeSelector, priorityClassName, serviceAccount, tolerations = [], affinity } = placement;
  return {
    ...fields,
    ...defined({ nodeSelector, priorityClassName, serviceAccountName: serviceAccount }),
    ...(affinity === undefined ? {} : { affinity: { ...fields.affinity, ...affinity } }),
    tolerations: [...(fields.tolerations ?? []), ...tolerations.map(defined)],
  };
}

/** Returns the metadata of a pod template: the user's labels and annotations, and Holdfast's own. */
export function podMetadata(
  { podLabels, podAnnotations }: Placement = {},
  own: { readonly labels: Record<string, string>; readonly annotations?: Record<string, string> | undefined },
): ObjectMeta {
  const annotations =
    podAnnotations === undefined ? own.annotations : { ...own.annotations, ...podAnnotations };
  return { labels: { ...podLabels, ...own.labels }, ...defined({ annotations }) };
}

/** Kubernetes applies the shortest of several tolerations for a taint, so the user's replaces Holdfast's. */
function deadNodeTolerations(
  tolerationSeconds: number | 'cluster-default',
  others: readonly Toleration[],
): Toleration[] {
  if (tolerationSeconds === 'cluster-default') return [];
  return ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']
    .filter((key) => others.every((other) => other.key !== key))
    .map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds }));
}

export interface JobOptions extends Omit<JobSpec, 'template'> {
  readonly labels: Record<string, string>;
  readonly annotations?: Record<string, string>;
  readonly pod: PodOptions;
}

/** Returns the spec of a Job. A failed container is not restarted in place: the Job creates a new pod for each retry. */
export function jobSpec(app: App, { labels, annotations, pod, ...job }: JobOptions): JobSpec {
  const spec = podSpec(app, { restartPolicy: 'Never', ...pod });
  return {
    ...job,
    template: {
      metadata: podMetadata(pod.placement ?? app.placement, {
        labels: { ...pod.labels, ...labels },
        annotations,
      }),
      spec,
    },
  };
}

/**
 * Returns the settings of a Job that works on the database: the next pod starts only after the previous one has terminated, and an
 * eviction does not count as a failure.
 *
 * @param retries the number of attempts after the first
 * @param rules further rules, for failures that a retry cannot fix
 */
export function onePodAtATime(retries: number, ...rules: PodFailurePolicyRule[]): Omit<JobSpec, 'template'> {
  return {
    parallelism: 1,
    completions: 1,
    backoffLimit: retries,
    podReplacementPolicy: 'Failed',
    podFailurePolicy: {
      rules: [
        { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget', status: 'True' }] },
        ...rules,
      ],
    },
  };
}
