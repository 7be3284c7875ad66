/**
 * Plans what becomes of an App's pods on silent nodes. Pure.
 *
 * A pod is marked as not ready, which takes it out of every Service. Its kubelet undoes that when the node is back. The last
 * ready pod of a part is never marked. A pod that any node can run is deleted, so that its ReplicaSet requests another.
 */
import type { App, Service } from '../../../app/model.ts';
import { defined } from '../../../base/defined.ts';
import { SERVICE_LABEL } from '../objects/names.ts';
import { DEAD_NODE_SECONDS } from '../objects/pod.ts';
import { isConditionTrue, type Condition, type Node, type Pod } from '../observe/kinds.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';

/** How long the last ready pod of a part is waited for, in ms. */
const LAST_POD_WAIT = 10_000;
/** The time until the next look at an App with such pods, in ms. */
const PAUSE = 500;

export interface LostPodsInput {
  readonly app: App | undefined;
  readonly pods: readonly Pod[];
  /** For how many ms each silent node has not answered. */
  readonly silent: ReadonlyMap<string, number>;
  readonly now: number;
}

export function lostPodSteps(input: LostPodsInput): { steps: ClusterUpkeepStep[]; pause: number } {
  const { app, pods, silent, now } = input;
  const isLost = (pod: Pod): boolean => silent.has(pod.spec.nodeName ?? '');
  const serving = pods.filter((pod) => !isLost(pod) && isReady(pod) && !isTerminating(pod));
  const served = new Set(serving.map(partOf));
  const lost = pods.filter(isLost);
  const withdrawn = lost.filter((pod) => isReady(pod) && served.has(partOf(pod)));
  const serviceOf = ({ metadata }: Pod): Service | undefined =>
    app?.services.find(({ name }) => name === metadata.labels?.[SERVICE_LABEL]);
  // A silent pod may still be running, and a service with `recreate` must not run twice.
  const replaceable = lost.filter(
    (pod) => !isTerminating(pod) && isReplaceable(pod) && serviceOf(pod)?.strategy !== 'recreate',
  );
  const waitFor = (pod: Pod): number => {
    if (pod.status?.phase === 'Pending') return 0;
    return serviceOf(pod)?.stateful?.nodeTimeout ?? (served.has(partOf(pod)) ? 0 : LAST_POD_WAIT);
  };
  const due = replaceable.filter((pod) => (silent.get(pod.spec.nodeName ?? '') ?? 0) >= waitFor(pod));
  return {
    steps: [...withdrawn.map((pod) => withdrawal(pod, now)), ...due.map(deletion)],
    pause: replaceable.length > 0 ? PAUSE : Infinity,
  };
}

/** Returns the silent nodes as Kubernetes will report them later, so that every observation treats both alike. */
export function asUnreachable(nodes: readonly Node[], silent: ReadonlyMap<string, number>): Node[] {
  const conditions: Condition[] = [{ type: 'Ready', status: 'Unknown' }];
  return nodes
    .filter(({ metadata }) => silent.has(metadata.name))
    .map((node) => ({ ...node, status: { ...node.status, conditions } }));
}

const isReady = (pod: Pod): boolean => isConditionTrue(pod, 'Ready');
const isTerminating = ({ metadata }: Pod): boolean => metadata.deletionTimestamp !== undefined;

/** A service may have a component's name. */
function partOf({ metadata: { labels = {} } }: Pod): string {
  return `${labels['app.kubernetes.io/name']}/${labels[SERVICE_LABEL]}`;
}

/** A volume may be tied to the node, and a longer toleration is the user's wish to wait. */
function isReplaceable({ metadata, spec }: Pod): boolean {
  const { tolerationSeconds = Infinity } =
    spec.tolerations?.find(({ key }) => key === 'node.kubernetes.io/unreachable') ?? {};
  return (
    metadata.ownerReferences?.some(({ kind }) => kind === 'ReplicaSet') === true &&
    tolerationSeconds <= DEAD_NODE_SECONDS &&
    spec.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) !== true
  );
}

function withdrawal({ metadata, spec, status }: Pod, now: number): ClusterUpkeepStep {
  const { namespace = '', name, resourceVersion } = metadata;
  const notReady: Condition = {
    type: 'Ready',
    status: 'False',
    reason: 'NodeSilent',
    message: `node ${spec.nodeName} does not answer`,
    lastTransitionTime: new Date(now).toISOString(),
  };
  const conditions = status?.conditions?.map((one) => (one.type === 'Ready' ? notReady : one));
  const patch = { metadata: { resourceVersion }, status: { conditions } };
  const ref = { namespace, name };
  return { part: 'nodes', kind: 'patch', object: 'Pod', ref, patch, subresource: 'status' };
}

function deletion({ metadata: { namespace = '', name, uid } }: Pod): ClusterUpkeepStep {
  const ref = { namespace, name };
  return { part: 'nodes', kind: 'delete', object: 'Pod', ref, precondition: defined({ uid }) };
}
