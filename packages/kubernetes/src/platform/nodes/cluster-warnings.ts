/** Names what would make an App's recovery from a failure slow. Pure. */
import { isConditionTrue, type Pod } from '../observe/kinds.ts';

export interface ClusterWarningsInput {
  /** The App's pods. */
  readonly pods: readonly Pod[];
  /** The nodes that are alive although they do not answer. */
  readonly blocked: ReadonlySet<string>;
  /** In ms. */
  readonly writeLatency: number;
}

/** Kubernetes' own objective for a write is 1 s. */
const SLOW_WRITE = 1_500;

/** Returns undefined unless writes are slow. */
export function slowWriteSeconds(latency: number): number | undefined {
  return latency < SLOW_WRITE ? undefined : Math.round(latency / 1_000);
}

export function clusterWarnings({ pods, blocked, writeLatency }: ClusterWarningsInput): string[] {
  // A node that has just rebooted is alive before its pods are.
  const serving = pods.filter(
    (pod) => isConditionTrue(pod, 'Ready') && pod.metadata.deletionTimestamp === undefined,
  );
  const nodes = [...blocked.intersection(new Set(serving.map(({ spec }) => spec.nodeName ?? '')))].toSorted();
  const warnings = nodes.map(
    (node) =>
      `node ${node}: the controller's probes are blocked, so its loss would be noticed only after a minute. Allow connections from the controller to its pods.`,
  );
  const seconds = slowWriteSeconds(writeLatency);
  if (seconds !== undefined)
    warnings.push(
      `the API server takes ${seconds} s for a write, which delays failovers and releases. Check its admission webhooks and etcd's disks.`,
    );
  return warnings;
}
