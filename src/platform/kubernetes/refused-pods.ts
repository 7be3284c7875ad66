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
  const progressing = deployments.filter(isWithinDeadline);
  const attempt = new Date(now - (now % RETRY_MS)).toISOString();
  const steps = progressing.flatMap((deployment) =>
    annotate(deployment, isRefused(deployment) ? attempt : null),
  );
  return { steps, pause: progressing.some(isRefused) ? RETRY_MS : Infinity };
}

/** `null` removes the annotation, so that a Deployment ends up the same whether or not a pod was refused. */
function annotate({ metadata: ref }: Deployment, attempt: string | null): ClusterUpkeepStep[] {
  if ((ref.annotations?.[ANNOTATIONS.retried] ?? null) === attempt) return [];
  const patch = { metadata: { annotations: { [ANNOTATIONS.retried]: attempt } } };
  return [{ kind: 'patch', part: 'pods', object: 'Deployment', ref, patch }];
}

function isRefused(deployment: Deployment): boolean {
  return conditionOf(deployment, 'ReplicaFailure')?.status === 'True';
}

/** After the deadline, each change would make a stuck release look new for a moment. */
function isWithinDeadline(deployment: Deployment): boolean {
  return conditionOf(deployment, 'Progressing')?.status !== 'False';
}
