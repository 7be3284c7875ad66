/**
 * Has Kubernetes retry the pods that a quota has refused. A ReplicaSet doubles its delay after each refusal, and would
 * sleep through a release's deadline although an old pod has made room. It wakes when its Deployment passes on a changed
 * annotation. Pure.
 */
import { ANNOTATIONS } from './objects/names.ts';
import { conditionOf, type Deployment } from './observe/kinds.ts';
import type { ClusterUpkeepStep } from './upkeep.ts';

const RETRY_MS = 5_000;

export interface PodRetries {
  readonly steps: readonly ClusterUpkeepStep[];
  /** The time until the next retry, in ms. */
  readonly pause: number;
}

/** @param now in ms since the epoch */
export function podRetries(deployments: readonly Deployment[], now: number): PodRetries {
  const waiting = deployments.filter(awaitsRoom);
  const attempt = new Date(now - (now % RETRY_MS)).toISOString();
  const patch = { metadata: { annotations: { [ANNOTATIONS.retried]: attempt } } };
  const steps = waiting
    .filter(({ metadata }) => metadata.annotations?.[ANNOTATIONS.retried] !== attempt)
    .map(({ metadata: ref }): ClusterUpkeepStep => ({
      kind: 'patch',
      part: 'pods',
      object: 'Deployment',
      ref,
      patch,
    }));
  return { steps, pause: waiting.length > 0 ? RETRY_MS : Infinity };
}

/** After the deadline, each change would make a stuck release look new for a moment. */
function awaitsRoom(deployment: Deployment): boolean {
  return (
    conditionOf(deployment, 'ReplicaFailure')?.status === 'True' &&
    conditionOf(deployment, 'Progressing')?.status !== 'False'
  );
}
