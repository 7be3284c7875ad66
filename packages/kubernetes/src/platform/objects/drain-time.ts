/** The effective drain time of an instance on Kubernetes. Pure. */
import { KILL_MARGIN_MS } from '@holdfast/engine/watchers';
import type { Service } from '@holdfast/spec';
import { RELEASE_TIMEOUT_MS } from './drain-settings.ts';

/** By default, node autoscalers wait this many ms for a pod before they kill it. */
const NODE_AUTOSCALER_WAIT_MS = 600_000;
/**
 * The most that the drain time is shortened to fit that limit, in ms. For a longer drain, the autoscaler must be
 * configured to wait.
 */
const MAX_REDUCTION_MS = 30_000;

/**
 * Returns `drain` in ms, shortened slightly if that makes the pod's whole termination fit into the node autoscalers'
 * limit.
 */
export function effectiveDrainTime({ stateful, stop }: Pick<Service, 'stateful' | 'stop'>): number {
  const { drain = 0 } = stateful ?? {};
  const excess = drain + RELEASE_TIMEOUT_MS + stop + KILL_MARGIN_MS - NODE_AUTOSCALER_WAIT_MS;
  return excess > 0 && excess <= Math.min(MAX_REDUCTION_MS, drain) ? drain - excess : drain;
}
