/** The fields of an EndpointSlice (discovery.k8s.io/v1) that are used. */
import type { KubeObject } from './kube-object.ts';

/** The Kubernetes label that names a slice's Service. */
export const SERVICE_NAME_LABEL = 'kubernetes.io/service-name';

export interface EndpointSlice extends KubeObject {
  readonly addressType: string;
  readonly endpoints?: readonly SliceEndpoint[] | null;
  readonly ports?: readonly { readonly name?: string; readonly port?: number }[] | null;
}

export interface SliceEndpoint {
  readonly addresses: readonly string[];
  /** An absent condition is unknown, and `ready` and `serving` then count as true. */
  readonly conditions?: {
    readonly ready?: boolean;
    readonly serving?: boolean;
    readonly terminating?: boolean;
  };
  readonly targetRef?: { readonly name?: string; readonly uid?: string };
}
