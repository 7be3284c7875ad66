/** Tells whether the routers or the ledger serve, for which one pod is enough. Pure. */
import { defined } from '@holdfast/base';
import { isConditionTrue, isOnUnreachableNode, type Deployment, type Pod } from './kinds.ts';
import { podProblem } from './pod-problem.ts';

export interface ComponentInput {
  readonly deployment: Deployment | undefined;
  /** All pods of the application. */
  readonly pods: readonly Pod[];
  /** The names of unreachable nodes. */
  readonly silent: ReadonlySet<string>;
}

export function componentState(
  part: 'router' | 'ledger',
  { deployment, pods, silent }: ComponentInput,
): { readonly state: 'ready' | 'starting'; readonly problem?: string } {
  const own = pods.filter((pod) => pod.metadata.labels?.['app.kubernetes.io/name'] === part);
  const ready = own.filter((pod) => isConditionTrue(pod, 'Ready'));
  // The last ready pod is never withdrawn, so the Deployment still counts it.
  const isLost = ready.length > 0 && ready.every((pod) => isOnUnreachableNode(pod, silent));
  if ((deployment?.status?.availableReplicas ?? 0) > 0 && !isLost) return { state: 'ready' };
  const problem = own.map((pod) => podProblem(pod, silent)?.text).find((text) => text !== undefined);
  return { state: 'starting', ...defined({ problem }) };
}
