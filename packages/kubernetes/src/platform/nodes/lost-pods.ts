/**
 * Plans the replacement of an App's pods on dead nodes. A pod that any node can run is deleted, so that its ReplicaSet requests another.
 * That cannot be undone, so silence is not enough: the node must also have stopped renewing its Lease. Pure.
 */
import { defined } from '@holdfast/base';
import type { App, Service } from '@holdfast/spec';
import { SERVICE_LABEL } from '../objects/names.ts';
import { DEAD_NODE_SECONDS } from '../objects/pod.ts';
import { isConditionTrue, ONLY_SILENT, type Condition, type Node, type Pod } from '../observe/kinds.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import type { NodeVerdicts } from './node-verdicts.ts';
import { partOf, servedParts } from './withdrawals.ts';

/** How long the last ready pod of a part is waited for, in ms. */
const LAST_POD_WAIT = 10_000;
/** The time until the next look at an App with such pods, in ms. */
const PAUSE = 500;

export interface LostPodsInput {
  readonly app: App | undefined;
  readonly pods: readonly Pod[];
  readonly nodes: NodeVerdicts;
}

export function lostPodSteps({ app, pods, nodes: { silent, dead } }: LostPodsInput): {
  steps: ClusterUpkeepStep[];
  pause: number;
} {
  const served = servedParts(pods, silent);
  const lost = pods.filter((pod) => dead.has(pod.spec.nodeName ?? ''));
  const serviceOf = ({ metadata }: Pod): Service | undefined =>
    app?.services.find(({ name }) => name === metadata.labels?.[SERVICE_LABEL]);
  // A silent pod may still be running, and a service with `recreate` must not run twice.
  const replaceable = lost.filter(
    (pod) =>
      pod.metadata.deletionTimestamp === undefined &&
      isReplaceable(pod) &&
      serviceOf(pod)?.strategy !== 'recreate',
  );
  const waitFor = (pod: Pod): number => {
    if (pod.status?.phase === 'Pending') return 0;
    return serviceOf(pod)?.stateful?.nodeTimeout ?? (served.has(partOf(pod)) ? 0 : LAST_POD_WAIT);
  };
  const due = replaceable.filter((pod) => (silent.get(pod.spec.nodeName ?? '') ?? 0) >= waitFor(pod));
  return {
    steps: due.map(deletion),
    pause: replaceable.length > 0 ? PAUSE : Infinity,
  };
}

/** Returns the silent nodes as Kubernetes will report them later, so that every observation treats both alike. */
export function asUnreachable(nodes: readonly Node[], { silent, dead }: NodeVerdicts): Node[] {
  return nodes
    .filter((node) => silent.has(node.metadata.name) && isConditionTrue(node, 'Ready'))
    .map((node) => {
      const ready: Condition = {
        type: 'Ready',
        status: 'Unknown',
        ...(!dead.has(node.metadata.name) && { reason: ONLY_SILENT }),
      };
      return { ...node, status: { ...node.status, conditions: [ready] } };
    });
}

/** A volume may be tied to the node, and a longer toleration means that the user wants to wait. */
function isReplaceable({ metadata, spec }: Pod): boolean {
  const { tolerationSeconds = Infinity } =
    spec.tolerations?.find(({ key }) => key === 'node.kubernetes.io/unreachable') ?? {};
  return (
    metadata.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet') === true &&
    tolerationSeconds <= DEAD_NODE_SECONDS &&
    spec.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) !== true
  );
}

function deletion({ metadata: { namespace = '', name, uid } }: Pod): ClusterUpkeepStep {
  const ref = { namespace, name };
  return { part: 'nodes', kind: 'delete', object: 'Pod', ref, precondition: defined({ uid }) };
}
