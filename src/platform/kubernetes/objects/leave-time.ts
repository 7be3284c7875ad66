/** How long the users of a leaving instance may stay on a cluster. Pure. */
import type { Service } from '../../../app/model.ts';
import { END_MARGIN } from '../../../scaling/end-margin.ts';
import { RELEASED_WITHIN } from './drain-settings.ts';

/** Autoscalers of nodes wait so long for a pod, unless told otherwise, and then end it by force; ms. */
const AUTOSCALERS_WAIT = 600_000;
/** What of the drain time may be given up for that; ms. Who asks for more than it covers has to tell the autoscaler. */
const MOST_LESS = 30_000;

/** `drain`, or a little less where that lets the whole end of the pod fit into what autoscalers of nodes give it; ms. */
export function leaveTime({ stateful, stop }: Pick<Service, 'stateful' | 'stop'>): number {
  const { drain = 0 } = stateful ?? {};
  const excess = drain + RELEASED_WITHIN + stop + END_MARGIN - AUTOSCALERS_WAIT;
  return excess > 0 && excess <= Math.min(MOST_LESS, drain) ? drain - excess : drain;
}
