/** Builds the objects that are sent to the API server, and digests of their inputs. Pure. */
import type { Deployment, StatefulSet } from 'kubernetes-types/apps/v1.js';
import type { HorizontalPodAutoscaler } from 'kubernetes-types/autoscaling/v2.js';
import type { CronJob, Job } from 'kubernetes-types/batch/v1.js';
import type {
  ConfigMap,
  PersistentVolumeClaim,
  Secret,
  Service,
  ServiceAccount,
} from 'kubernetes-types/core/v1.js';
import type { Ingress, NetworkPolicy } from 'kubernetes-types/networking/v1.js';
import type { PodDisruptionBudget } from 'kubernetes-types/policy/v1.js';
import type { PolicyRule, Role, RoleBinding } from 'kubernetes-types/rbac/v1.js';
import { shortDigest } from '@holdfast/base';
import { withSortedKeys, type KeyOrder } from '@holdfast/engine/platform';
import type { HttpRoute, KubeObject, OwnerReference } from '@holdfast/kube';

/** An object of any kind. */
export type Manifest = KubeObject & Readonly<Record<string, unknown>>;

/** The phase of the plan that applies an object. */
export type ObjectPhase = 'database' | 'services' | 'routes' | 'jobs';

/** A desired object, and the phase and component that it belongs to. */
export interface DesiredObject {
  readonly phase: ObjectPhase;
  /** The name of a service or of a built-in component, such as `database` or `router`. */
  readonly part: string;
  readonly manifest: Manifest;
}

export interface ManifestMeta {
  readonly namespace: string;
  /** The App. Objects that it owns are deleted with it. */
  readonly owner?: OwnerReference;
  readonly labels: Record<string, string>;
  readonly annotations?: Record<string, string>;
}

/** The kinds that Holdfast writes, by `apiVersion` and `kind`. */
interface ManifestKinds {
  'v1 ConfigMap': ConfigMap;
  'v1 PersistentVolumeClaim': PersistentVolumeClaim;
  'v1 Secret': Secret;
  'v1 Service': Service;
  'v1 ServiceAccount': ServiceAccount;
  'apps/v1 Deployment': Deployment;
  'apps/v1 StatefulSet': StatefulSet;
  'autoscaling/v2 HorizontalPodAutoscaler': HorizontalPodAutoscaler;
  'batch/v1 CronJob': CronJob;
  'batch/v1 Job': Job;
  'gateway.networking.k8s.io/v1 HTTPRoute': HttpRoute;
  'networking.k8s.io/v1 Ingress': Ingress;
  'networking.k8s.io/v1 NetworkPolicy': NetworkPolicy;
  'policy/v1 PodDisruptionBudget': PodDisruptionBudget;
  'rbac.authorization.k8s.io/v1 Role': Role;
  'rbac.authorization.k8s.io/v1 RoleBinding': RoleBinding;
}

/** Builds an object. `content` is checked against the API type of `kind`. */
export function manifest<Kind extends keyof ManifestKinds>(
  kind: Kind,
  name: string,
  about: ManifestMeta,
  content: Omit<ManifestKinds[Kind], 'apiVersion' | 'kind' | 'metadata' | 'status'>,
): Manifest {
  const [apiVersion = '', kindName = ''] = kind.split(' ');
  const { namespace, owner, labels, annotations } = about;
  return {
    apiVersion,
    kind: kindName,
    metadata: {
      name,
      namespace,
      labels,
      ...(annotations === undefined ? {} : { annotations }),
      ...(owner === undefined ? {} : { ownerReferences: [owner] }),
    },
    ...content,
  };
}

/** Returns a ServiceAccount, a Role with `rules`, and the RoleBinding between them. All three are called `name`. */
export function serviceAccountObjects(name: string, about: ManifestMeta, rules: PolicyRule[]): Manifest[] {
  return [
    manifest('v1 ServiceAccount', name, about, { automountServiceAccountToken: false }),
    manifest('rbac.authorization.k8s.io/v1 Role', name, about, { rules }),
    roleBinding(name, about, { role: name, account: name }),
  ];
}

export function roleBinding(
  name: string,
  about: ManifestMeta,
  { role, account }: { readonly role: string; readonly account: string },
): Manifest {
  return manifest('rbac.authorization.k8s.io/v1 RoleBinding', name, about, {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: role },
    subjects: [{ kind: 'ServiceAccount', name: account, namespace: about.namespace }],
  });
}

/** Returns a PodDisruptionBudget that allows one eviction at a time. Unhealthy pods can always be evicted. */
export function disruptionBudget(
  name: string,
  about: ManifestMeta,
  matchLabels: Record<string, string>,
): Manifest {
  return manifest('policy/v1 PodDisruptionBudget', name, about, {
    spec: { maxUnavailable: 1, selector: { matchLabels }, unhealthyPodEvictionPolicy: 'AlwaysAllow' },
  });
}

/** Returns a short digest of a value, whatever the order of its keys. */
export function digest(value: unknown, order?: KeyOrder): string {
  return shortDigest(JSON.stringify(withSortedKeys(value, order)));
}

/** Returns an owner reference to this object, which makes Kubernetes delete the dependents with it. */
export function ownerOf({ apiVersion, kind, metadata }: KubeObject): OwnerReference {
  const { name, uid = '' } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}
