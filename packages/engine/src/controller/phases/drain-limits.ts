/** How long an instance on a machine drains. Pure. */
import { hasOwnVolumes, type Service } from '@holdfast/spec';

/** The longest that a stateless instance waits for requests that make progress, in ms. */
const REQUESTS_WITHIN = 600_000;

/** A successor that cannot start beside its predecessor would leave all users waiting for one upload. */
export function drainLimit(service: Service): number {
  const overlaps = service.strategy !== 'recreate' && !hasOwnVolumes(service);
  return service.stateful?.drain ?? (overlaps ? Math.max(REQUESTS_WITHIN, service.stop) : service.stop);
}
