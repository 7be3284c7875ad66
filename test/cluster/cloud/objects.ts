/** The cloud's view of the cluster, and its way to change it. */
import type * as core from 'kubernetes-types/core/v1.js';
import type { EndpointSlice } from 'kubernetes-types/discovery/v1.js';
import type { VolumeAttachment } from 'kubernetes-types/storage/v1.js';
import { KubeClient, RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { kubeconfigConnection } from '@holdfast/kube/config';
import { Informer } from '@holdfast/kube/controllers';
import { collectionPath } from '@holdfast/kube/testing';

interface Kinds {
  Node: core.Node;
  Namespace: core.Namespace;
  Pod: core.Pod;
  Service: core.Service;
  EndpointSlice: EndpointSlice;
  PersistentVolumeClaim: core.PersistentVolumeClaim;
  PersistentVolume: core.PersistentVolume;
  VolumeAttachment: VolumeAttachment;
}
export type Of<Kind extends keyof Kinds> = Kinds[Kind] & KubeObject;

export const TYPES = {
  ...RESOURCE_TYPES,
  PersistentVolume: {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    plural: 'persistentvolumes',
    namespaced: false,
  },
  VolumeAttachment: {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'VolumeAttachment',
    plural: 'volumeattachments',
    namespaced: false,
  },
  LimitRange: { apiVersion: 'v1', kind: 'LimitRange', plural: 'limitranges', namespaced: true },
};

export const client = new KubeClient(await kubeconfigConnection({ env: process.env }), {
  userAgent: 'cloud',
  manager: 'cloud',
});

const informers = new Map<keyof Kinds, Informer<KubeObject>>();
const running = new Set<string>();

export function log(text: unknown): void {
  console.log(`${new Date().toISOString()} ${String(text)}`);
}

/** Returns nothing until the first list has arrived. */
export function all<Kind extends keyof Kinds>(kind: Kind): Of<Kind>[] {
  let informer = informers.get(kind);
  if (informer === undefined) {
    informers.set(
      kind,
      (informer = new Informer(client, { type: TYPES[kind], random: Math.random, onError: log })),
    );
    void informer.start(new AbortController().signal);
  }
  return informer.all() as Of<Kind>[];
}

export function named<Kind extends keyof Kinds>(
  kind: Kind,
  name: string | undefined,
  namespace?: string,
): Of<Kind> | undefined {
  return all(kind).find(({ metadata }) => metadata.name === name && metadata.namespace === namespace);
}

/** Starts the work unless it is under way. What fails is started again by the next round. */
export function once(what: string, work: () => Promise<unknown>): void {
  if (running.has(what)) return;
  running.add(what);
  void work()
    .then(
      () => log(what),
      (error: unknown) => log(`${what}: ${String(error)}`),
    )
    .finally(() => running.delete(what));
}

/** It is no error if the object exists. */
export async function create(
  kind: keyof typeof TYPES,
  metadata: KubeObject['metadata'],
  content: object,
): Promise<void> {
  const type = TYPES[kind];
  const body = JSON.stringify({ apiVersion: type.apiVersion, kind, metadata, ...content });
  const headers = { 'content-type': 'application/json' };
  const response = await client.raw('POST', collectionPath(type, metadata.namespace), { headers, body });
  if (response.status >= 300 && response.status !== 409) throw new Error(response.body.toString());
}

export function setStatus(kind: keyof Kinds, { metadata }: KubeObject, status: object): Promise<unknown> {
  return client.mergePatch(TYPES[kind], metadata, { status }, { subresource: 'status' });
}

export function isReady(node: Of<'Node'> | undefined): boolean {
  return node?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') === true;
}
