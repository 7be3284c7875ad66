/** Evicts one application's pods from a node, as `kubectl drain` does for all pods. */
import { sleep, valueAt } from '@holdfast/base';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import {
  conditionOf,
  isConditionTrue,
  listPods,
  SERVICE_LABEL,
  unreachableNodes,
  type Node,
  type Pod,
} from '@holdfast/kubernetes/drills';
import type { App } from '@holdfast/spec';

export interface FaultTarget {
  readonly client: KubeClient;
  readonly app: App;
  readonly namespace: string;
}

export const PART_LABEL = 'app.kubernetes.io/name';
/** The pause between attempts, in ms. A disruption budget may refuse an eviction for a while. */
const PAUSE = 500;

/**
 * Picks the drainable node with the most instances, avoiding `busy` if possible. Returns undefined when there is none.
 */
export async function drainedNode(
  { client, app, namespace }: FaultTarget,
  busy: string | undefined,
): Promise<string | undefined> {
  const { items: nodes } = await client.list<Node>(RESOURCE_TYPES.Node);
  return mostUsed(nodes, await listPods(client, { namespace, name: app.name }), busy);
}

/** Picks the node for `drainedNode`. Pure. */
export function mostUsed(
  nodes: readonly Node[],
  pods: readonly Pod[],
  busy: string | undefined,
): string | undefined {
  const silent = unreachableNodes(nodes);
  const open = nodes.filter(
    (node) => !silent.has(node.metadata.name) && valueAt(node, 'spec', 'unschedulable') !== true,
  );
  if (open.length < 2) return undefined;
  const found = open.map(({ metadata: { name } }) => {
    const here = pods.filter(({ spec }) => spec.nodeName === name);
    const instances = here.filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] !== undefined).length;
    return { name, instances, isBusy: name === busy };
  });
  const inTurn = found.toSorted((a, b) => Number(a.isBusy) - Number(b.isBusy) || b.instances - a.instances);
  return inTurn.find(({ instances }) => instances > 0)?.name;
}

export async function setSchedulable(
  client: KubeClient,
  name: string,
  isSchedulable: boolean,
): Promise<void> {
  await client.mergePatch(
    RESOURCE_TYPES.Node,
    { name },
    { spec: { unschedulable: isSchedulable ? null : true } },
  );
}

/**
 * Evicts the pods until none is left, and waits for their replacements.
 * @returns a problem if there was no pod, or if some are not done when `signal` is aborted
 */
export async function evictFrom(
  { client, app, namespace }: FaultTarget,
  node: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (let attempts = 1; ; attempts += 1) {
    const pods = (await listPods(client, { namespace, name: app.name })).filter((pod) =>
      leavesWithNode(pod, app),
    );
    const left = pods.filter(({ spec }) => spec.nodeName === node);
    if (left.length === 0 && attempts === 1) return `no pod was on ${node} any more`;
    const [waiting, what] =
      left.length > 0 ? [left, `did not leave ${node}`] : [pods.filter(isMoving), 'did not become ready'];
    if (waiting.length === 0) return undefined;
    if (signal.aborted) return `${waiting.map(({ metadata }) => metadata.name).join(', ')} ${what}`;
    for (const { metadata } of left)
      if (metadata.deletionTimestamp === undefined) await client.evict({ namespace, name: metadata.name });
    await sleep(PAUSE, signal);
  }
}

/** A disk can bind a pod to the drained node or to its zone, and then it may have to wait for the end of the drain. Pure. */
export function isMoving(pod: Pod): boolean {
  const hasDisk = pod.spec.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim) === true;
  const fitsNowhere = conditionOf(pod, 'PodScheduled')?.reason === 'Unschedulable';
  return !isConditionTrue(pod, 'Ready') && !(hasDisk && fitsNowhere);
}

/** Finished pods and the load pod may stay. So may a single database server, without which nothing would work. */
export function leavesWithNode({ metadata, status }: Pod, { database }: App): boolean {
  const part = metadata.labels?.[PART_LABEL];
  const hasEnded = status?.phase === 'Succeeded' || status?.phase === 'Failed';
  return !hasEnded && part !== 'load' && !(part === 'database' && database?.topology === 'single');
}
