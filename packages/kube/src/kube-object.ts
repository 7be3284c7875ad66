/**
 * The fields that all Kubernetes objects share, and the resource types that Holdfast uses with their API paths
 * (https://kubernetes.io/docs/reference/using-api/api-concepts/#resource-uris).
 */

export interface OwnerReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly controller?: boolean;
  readonly blockOwnerDeletion?: boolean;
}

export interface ObjectMeta {
  readonly name: string;
  readonly namespace?: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** In a write, this is a precondition: the write fails with 409 unless it is the current version. */
  readonly resourceVersion?: string;
  readonly uid?: string;
  readonly generation?: number;
  /** Like all timestamps, this is in RFC 3339 format. */
  readonly creationTimestamp?: string;
  readonly deletionTimestamp?: string;
  readonly deletionGracePeriodSeconds?: number;
  readonly ownerReferences?: readonly OwnerReference[];
  readonly finalizers?: readonly string[];
}

/** Any object. The interfaces of specific kinds extend this one. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ObjectMeta;
}

export interface ResourceType {
  /** `v1` or `group/version`. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
}

/** Identifies one object of a type. `namespace` is absent for a cluster-scoped type. */
export interface ObjectRef {
  readonly namespace?: string | undefined;
  readonly name: string;
}

function namespaced(apiVersion: string, kind: string, plural: string): ResourceType {
  return { apiVersion, kind, plural, namespaced: true };
}

function ofCluster(apiVersion: string, kind: string, plural: string): ResourceType {
  return { apiVersion, kind, plural, namespaced: false };
}

/** The types that Holdfast uses, by kind. */
export const RESOURCE_TYPES = {
  App: namespaced('holdfast.dev/v1alpha1', 'App', 'apps'),
  Deployment: namespaced('apps/v1', 'Deployment', 'deployments'),
  ReplicaSet: namespaced('apps/v1', 'ReplicaSet', 'replicasets'),
  StatefulSet: namespaced('apps/v1', 'StatefulSet', 'statefulsets'),
  ControllerRevision: namespaced('apps/v1', 'ControllerRevision', 'controllerrevisions'),
  CronJob: namespaced('batch/v1', 'CronJob', 'cronjobs'),
  Job: namespaced('batch/v1', 'Job', 'jobs'),
  Pod: namespaced('v1', 'Pod', 'pods'),
  Service: namespaced('v1', 'Service', 'services'),
  ConfigMap: namespaced('v1', 'ConfigMap', 'configmaps'),
  Secret: namespaced('v1', 'Secret', 'secrets'),
  ServiceAccount: namespaced('v1', 'ServiceAccount', 'serviceaccounts'),
  PersistentVolumeClaim: namespaced('v1', 'PersistentVolumeClaim', 'persistentvolumeclaims'),
  Role: namespaced('rbac.authorization.k8s.io/v1', 'Role', 'roles'),
  RoleBinding: namespaced('rbac.authorization.k8s.io/v1', 'RoleBinding', 'rolebindings'),
  PodDisruptionBudget: namespaced('policy/v1', 'PodDisruptionBudget', 'poddisruptionbudgets'),
  HorizontalPodAutoscaler: namespaced(
    'autoscaling/v2',
    'HorizontalPodAutoscaler',
    'horizontalpodautoscalers',
  ),
  Ingress: namespaced('networking.k8s.io/v1', 'Ingress', 'ingresses'),
  HTTPRoute: namespaced('gateway.networking.k8s.io/v1', 'HTTPRoute', 'httproutes'),
  NetworkPolicy: namespaced('networking.k8s.io/v1', 'NetworkPolicy', 'networkpolicies'),
  EndpointSlice: namespaced('discovery.k8s.io/v1', 'EndpointSlice', 'endpointslices'),
  Event: namespaced('events.k8s.io/v1', 'Event', 'events'),
  Lease: namespaced('coordination.k8s.io/v1', 'Lease', 'leases'),
  Node: ofCluster('v1', 'Node', 'nodes'),
  Namespace: ofCluster('v1', 'Namespace', 'namespaces'),
  CSIDriver: ofCluster('storage.k8s.io/v1', 'CSIDriver', 'csidrivers'),
  StorageClass: ofCluster('storage.k8s.io/v1', 'StorageClass', 'storageclasses'),
  CustomResourceDefinition: ofCluster(
    'apiextensions.k8s.io/v1',
    'CustomResourceDefinition',
    'customresourcedefinitions',
  ),
  APIService: ofCluster('apiregistration.k8s.io/v1', 'APIService', 'apiservices'),
  SelfSubjectAccessReview: ofCluster(
    'authorization.k8s.io/v1',
    'SelfSubjectAccessReview',
    'selfsubjectaccessreviews',
  ),
  SubjectAccessReview: ofCluster('authorization.k8s.io/v1', 'SubjectAccessReview', 'subjectaccessreviews'),
} as const satisfies Record<string, ResourceType>;

/**
 * Returns an object's resource type.
 * @throws Error for a type that is not in RESOURCE_TYPES, which is a bug
 */
export function typeOf(object: Pick<KubeObject, 'apiVersion' | 'kind'>): ResourceType {
  const types: Readonly<Record<string, ResourceType>> = RESOURCE_TYPES;
  const type = Object.hasOwn(types, object.kind) ? types[object.kind] : undefined;
  if (type?.apiVersion !== object.apiVersion) {
    throw new Error(`No resource type is known for ${object.apiVersion} ${object.kind}`);
  }
  return type;
}

/**
 * Returns the path of a type's collection in one namespace, or in the whole cluster.
 *
 * @example collectionPath(RESOURCE_TYPES.Pod, 'shop') // '/api/v1/namespaces/shop/pods'
 */
export function collectionPath(type: ResourceType, namespace?: string): string {
  const root = type.apiVersion.includes('/') ? `/apis/${type.apiVersion}` : `/api/${type.apiVersion}`;
  const scope =
    type.namespaced && namespace !== undefined ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${root}${scope}/${type.plural}`;
}

/**
 * Returns the path of one object.
 * @throws Error when a namespaced type has no namespace, which is a bug
 */
export function objectPath(type: ResourceType, { namespace, name }: ObjectRef, subresource?: string): string {
  if (type.namespaced && namespace === undefined) throw new Error(`${type.kind} ${name} needs a namespace`);
  const path = `${collectionPath(type, namespace)}/${encodeURIComponent(name)}`;
  return subresource === undefined ? path : `${path}/${subresource}`;
}

/** Returns an object's key in informers and queues: `namespace/name`, or `name` if it is cluster-scoped. */
export function keyOf({ namespace, name }: ObjectRef): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

/** Returns the precondition that restricts a write to this version of the object. */
export function versionOf({ metadata }: KubeObject): { resourceVersion?: string } {
  return metadata.resourceVersion === undefined ? {} : { resourceVersion: metadata.resourceVersion };
}
