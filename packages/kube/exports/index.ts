/** The client, its errors, and the types of objects. */
export { SERVICE_NAME_LABEL, type EndpointSlice, type SliceEndpoint } from '../src/endpoint-slice.ts';
export type { HttpRoute } from '../src/http-route.ts';
export type { ExecStreams } from '../src/http/exec-stream.ts';
export { KubeClient, type RemoveOptions } from '../src/kube-client.ts';
export {
  alreadyExists,
  apiError,
  isConflict,
  isForbidden,
  isNamespaceTerminating,
  isNotFound,
  KubeApiError,
  KubeUnreachable,
  parseObject,
  unlessForbidden,
} from '../src/kube-error.ts';
export {
  keyOf,
  objectPath,
  RESOURCE_TYPES,
  typeOf,
  versionOf,
  type KubeObject,
  type ObjectMeta,
  type ObjectRef,
  type OwnerReference,
  type ResourceType,
} from '../src/kube-object.ts';
export type { Selector } from '../src/list.ts';
export { appliedFields, type FieldTree } from '../src/managed-fields.ts';
export { fetchFromPod, forwardedFetch, proxiedFetch, type PodClient } from '../src/pod-http.ts';
export { quantity } from '../src/quantity.ts';
