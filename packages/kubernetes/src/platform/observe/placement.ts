/** Finds the nodes that can run pods, and the pods that share a node unnecessarily. Pure. */
import { listed } from '@holdfast/base/text';
import { SERVICE_LABEL, ZONE_LABEL } from '../objects/names.ts';
import { isConditionTrue, type Node, type Pod } from './kinds.ts';

/** Kubernetes sets taints with this prefix while a node is cordoned, unreachable or short of resources. */
const TRANSIENT_TAINT = 'node.kubernetes.io/';

function blockingTaints({ spec }: Node): string[] {
  return (spec?.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule').map(({ key }) => key);
}

function takesPods(node: Node): boolean {
  return (
    isConditionTrue(node, 'Ready') && node.spec?.unschedulable !== true && blockingTaints(node).length === 0
  );
}

/** Returns whether a node is initialized and not reserved, as a control plane node is. It may be temporarily down. */
export function isWorker(node: Node): boolean {
  return blockingTaints(node).every((key) => key.startsWith(TRANSIENT_TAINT));
}

/** Whether a worker node has no zone label. Pod templates depend on this, so it stays the same when a node fails or is drained. */
export function lacksZones(nodes: readonly Node[]): boolean {
  return nodes.some((node) => isWorker(node) && node.metadata.labels?.[ZONE_LABEL] === undefined);
}

/** Returns a value that changes whenever a node changes in a way that affects an application. */
export function nodeSummary(node: Node): string {
  const zone = node.metadata.labels?.[ZONE_LABEL];
  return JSON.stringify([isConditionTrue(node, 'Ready'), takesPods(node), isWorker(node), zone]);
}

const PART_LABEL = 'app.kubernetes.io/name';
const SPREAD_PARTS: ReadonlySet<string> = new Set(['router', 'ledger', 'database', 'holdfast']);

/**
 * Returns a warning for each component whose pods all run on one node, and for any two database servers that share a node
 * or a zone, if another one is free.
 * @param pods the pods of one application, or of the controller
 * @returns undefined on a single-node cluster
 */
export function sharedNodes(pods: readonly Pod[], nodes: readonly Node[]): string[] | undefined {
  if (nodes.filter(isWorker).length < 2) return undefined;
  const available = nodes.filter(takesPods);
  const up = new Set(
    nodes.filter((node) => isConditionTrue(node, 'Ready')).map(({ metadata }) => metadata.name),
  );
  const running = pods.filter((pod) => isReplica(pod) && isStaying(pod) && up.has(nodeOf(pod)));
  return [...Map.groupBy(running, ({ metadata }) => metadata.labels?.[PART_LABEL] ?? '')]
    .flatMap(([part, own]) => {
      const free = available
        .filter((node) => own.every((pod) => nodeOf(pod) !== node.metadata.name && mayRunOn(pod, node)))
        .map(({ metadata }) => metadata.name)
        .toSorted();
      const warnings = free.length === 0 || isRollingOut(own) ? [] : warningsOf(part, own, free);
      return part === 'database' && warnings.length === 0 ? sharedZones(own, nodes) : warnings;
    })
    .toSorted();
}

/** Affinity is left to the scheduler, so a pod that has one is assumed to be where its user wants it. */
function mayRunOn(
  { spec: { nodeSelector = {}, affinity = {} } }: Pod,
  { metadata: { labels = {} } }: Node,
): boolean {
  const hasAffinity = 'nodeAffinity' in affinity || 'podAffinity' in affinity;
  return !hasAffinity && Object.entries(nodeSelector).every(([key, value]) => labels[key] === value);
}

function warningsOf(part: string, pods: readonly Pod[], free: readonly string[]): string[] {
  return [...Map.groupBy(pods, nodeOf)]
    .filter(([, { length }]) => length > 1 && (part === 'database' || length === pods.length))
    .map(([node, together]) => {
      const names = together.map(({ metadata }) => metadata.name).toSorted();
      const who = part === 'database' ? listed(names) : `all ${names.length} pods`;
      const none = `${listed(free)} ${free.length === 1 ? 'has' : 'have'} none`;
      return `${part}: ${who} run on node ${node} and would fail together, while ${none}. ${remedy(part, together[0], names)}`;
    });
}

function sharedZones(servers: readonly Pod[], nodes: readonly Node[]): string[] {
  const zones = new Map(nodes.map(({ metadata }) => [metadata.name, metadata.labels?.[ZONE_LABEL]]));
  const byZone = Map.groupBy(servers, (pod) => zones.get(nodeOf(pod)));
  const usable = nodes.filter((node) => takesPods(node) && servers.every((pod) => mayRunOn(pod, node)));
  const free = [...new Set(usable.flatMap(({ metadata }) => zones.get(metadata.name) ?? []))]
    .filter((zone) => !byZone.has(zone))
    .toSorted();
  return [...byZone]
    .filter(([zone, { length }]) => zone !== undefined && length > 1 && free.length > 0)
    .map(
      ([zone, together]) =>
        `database: ${listed(together.map(({ metadata }) => metadata.name).toSorted())} run in zone ${zone} and would fail together, while ${listed(free)} ${free.length === 1 ? 'has' : 'have'} none. ` +
        'A disk stays in its zone; see "Zones" in docs/kubernetes/clouds.md',
    );
}

/** A restart also gives a service the spread constraints that fit the cluster now. */
function remedy(part: string, pod: Pod | undefined, names: readonly string[]): string {
  const { labels = {}, namespace = '' } = pod?.metadata ?? {};
  if (SERVICE_LABEL in labels) return `To spread them: holdfast restart ${part}`;
  const how = part === 'database' ? 'To move one, unless its volume is local to the node' : 'To move one';
  return `${how}: kubectl delete pod ${names.at(-1) ?? ''} --namespace ${namespace}`;
}

function isReplica({ metadata: { labels = {} } }: Pod): boolean {
  return SERVICE_LABEL in labels || SPREAD_PARTS.has(labels[PART_LABEL] ?? '');
}

function isStaying({ metadata, status }: Pod): boolean {
  return metadata.deletionTimestamp === undefined && !['Failed', 'Succeeded'].includes(status?.phase ?? '');
}

/** During a rollout, a new pod may legitimately start next to the one that it replaces. */
function isRollingOut(pods: readonly Pod[]): boolean {
  return new Set(pods.map(({ metadata }) => metadata.labels?.['pod-template-hash'])).size > 1;
}

function nodeOf({ spec }: Pod): string {
  return spec.nodeName ?? '';
}
