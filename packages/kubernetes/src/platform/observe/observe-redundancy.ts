/** Finds the missing redundancy that could make a working application go down at the next failure. Pure. */
import { defined, nonEmpty } from '@holdfast/base';
import type { DatabaseObservation, RedundancyObservation } from '@holdfast/engine/platform';
import { isConditionTrue, unreachableNodes, type Deployment, type Node, type Pod } from './kinds.ts';
import { sharedNodes } from './placement.ts';
import { podProblem } from './pod-problem.ts';

export interface RedundancyInput {
  readonly database: DatabaseObservation;
  /** One ready pod of each is enough for the application to be ready. */
  readonly deployments: Readonly<Record<'router' | 'ledger', Deployment | undefined>>;
  /** All pods of the application. */
  readonly pods: readonly Pod[];
  readonly nodes: readonly Node[];
  /** A warning for each volume that keeps its pods on one node. */
  readonly tied?: readonly string[];
  readonly clusterWarnings?: readonly string[] | undefined;
}

export function observeRedundancy(input: RedundancyInput): RedundancyObservation {
  const { database, pods, nodes, tied = [], clusterWarnings = [] } = input;
  const unfinished = pods.filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
  const used = new Set(unfinished.map(({ spec }) => spec.nodeName));
  return {
    degraded: [...degradedDatabase(database), ...degraded('router', input), ...degraded('ledger', input)],
    sharedNodes: sharedNodes(pods, nodes)?.concat(tied),
    ...defined({ silentNodes: nonEmpty([...unreachableNodes(nodes).intersection(used)].toSorted()) }),
    ...defined({ clusterWarnings: nonEmpty(clusterWarnings) }),
  };
}

function degradedDatabase({ members = [] }: DatabaseObservation): string[] {
  const down = members.filter(({ state }) => state !== 'ready');
  if (members.length < 2 || down.length === 0) return [];
  const causes = down.map(({ id, state, problem = state }) => `${id}: ${problem}`);
  return [
    `database: ${members.length - down.length} of ${members.length} servers are ready (${causes.join('; ')})`,
  ];
}

function degraded(part: 'router' | 'ledger', { deployments, pods, nodes }: RedundancyInput): string[] {
  const { spec: { replicas = 0 } = {}, status: { availableReplicas = 0 } = {} } = deployments[part] ?? {};
  if (replicas < 2 || availableReplicas >= replicas) return [];
  const silent = unreachableNodes(nodes);
  const causes = pods
    .filter(
      (pod) => pod.metadata.labels?.['app.kubernetes.io/name'] === part && !isConditionTrue(pod, 'Ready'),
    )
    .map((pod) => `${pod.metadata.name}: ${podProblem(pod, silent)?.text ?? 'not ready'}`)
    .toSorted();
  const why = causes.length === 0 ? '' : ` (${causes.join('; ')})`;
  return [`${part}: ${availableReplicas} of ${replicas} pods are ready${why}`];
}
