/** Reads instances and routers from EndpointSlices (discovery.k8s.io/v1). Pure. */
import { isIPv6 } from 'node:net';
import { SERVICE_NAME_LABEL, type EndpointSlice, type SliceEndpoint } from '@holdfast/kube';
import type { Endpoint, RouterPeer } from './router-view.ts';

/** Selects the slices of one Service, in the address family of the router. */
export interface SliceSelector {
  readonly service: string;
  /** The router pod's address. */
  readonly address: string;
}

/**
 * Returns the pods behind a Service's `http` port, sorted by name. A pod that is briefly in two slices is returned
 * once.
 */
export function endpointsOf(slices: Iterable<EndpointSlice>, choice: SliceSelector): Endpoint[] {
  const found = new Map<string, Endpoint>();
  for (const slice of chosen(slices, choice)) {
    const port = slice.ports?.find(({ name }) => name === 'http')?.port;
    if (port === undefined) continue;
    for (const endpoint of slice.endpoints ?? []) {
      const read = readEndpoint(endpoint, port);
      if (read !== undefined && preferred(read, found.get(read.uid))) found.set(read.uid, read);
    }
  }
  return [...found.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns the routers behind their headless Service, except for `self`. */
export function peersOf(slices: Iterable<EndpointSlice>, choice: SliceSelector, self: string): RouterPeer[] {
  const found = new Map<string, RouterPeer>();
  for (const slice of chosen(slices, choice)) {
    for (const endpoint of slice.endpoints ?? []) {
      const { name, host, serving } = readPod(endpoint);
      if (name === self || host === choice.address || name === undefined || host === undefined) continue;
      found.set(name, { name, host, serving });
    }
  }
  return [...found.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function* chosen(
  slices: Iterable<EndpointSlice>,
  { service, address }: SliceSelector,
): Iterable<EndpointSlice> {
  const family = isIPv6(address) ? 'IPv6' : 'IPv4';
  for (const slice of slices) {
    const about = slice.metadata.labels?.[SERVICE_NAME_LABEL];
    if (about === service && slice.addressType === family) yield slice;
  }
}

function readEndpoint(endpoint: SliceEndpoint, port: number): Endpoint | undefined {
  const { name, uid, host, ...conditions } = readPod(endpoint);
  if (name === undefined || uid === undefined || host === undefined) return undefined;
  return { name, uid, host, port, ...conditions };
}

interface ReadPod extends Pick<Endpoint, 'ready' | 'serving' | 'terminating'> {
  readonly name: string | undefined;
  readonly uid: string | undefined;
  readonly host: string | undefined;
}

function readPod({ addresses, conditions, targetRef }: SliceEndpoint): ReadPod {
  const { ready = true, serving = ready, terminating = false } = conditions ?? {};
  return { name: targetRef?.name, uid: targetRef?.uid, host: addresses[0], ready, serving, terminating };
}

/** While a pod is in two slices, the entry that says terminating or ready is the newer one. */
function preferred(next: Endpoint, known: Endpoint | undefined): boolean {
  if (known === undefined) return true;
  return next.terminating || (next.ready && !known.terminating);
}
