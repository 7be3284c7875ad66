/** The effective drain time of an instance on Kubernetes. Pure. */
import type { Service } from '../../../app/model.ts';
import { END_MARGIN } from '../../../scaling/end-margin.ts';
import { RELEASED_WITHIN } from './drain-settings.ts';

/** By default, node autoscalers wait this many ms for a pod before they kill it. */
const AUTOSCALERS_WAIT = 600_000;
/**
 * The most that the drain time is shortened to fit that limit, in ms. For a longer drain, the autoscaler must be
 * configured to wait.
 */
const MOST_LESS = 30_000;

/**
 * Returns `drain` in ms, shortened slightly if that makes the pod's whole termination fit into the node autoscalers'
 * limit.
 */
export function leaveTime({ stateful, stop }: Pick<Service, 'stateful' | 'stop'>): number {
  const { drain = 0 } = stateful ?? {};
  const excess = drain + RELEASED_WITHIN + stop + END_MARGIN - AUTOSCALERS_WAIT;
  return excess > 0 && excess <= Math.min(MOST_LESS, drain) ? drain - excess : drain;
}
