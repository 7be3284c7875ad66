/** Says how many instances of a service are ready. Pure. */
import type { ServiceStatus } from './status.ts';

/** A release starts its instances before it stops others, so more may be ready than are desired. */
export function readyText({ ready, wanted, rollout, instances }: ServiceStatus): string {
  if (rollout?.preview !== undefined) {
    const fresh = instances.filter(
      ({ id, state }) => state === 'ready' && rollout.canary.instances.includes(id),
    );
    return `${ready - fresh.length} old and ${fresh.length} new ready`;
  }
  return `${Math.min(ready, wanted)} of ${wanted} ready${ready > wanted ? `, and ${ready - wanted} extra` : ''}`;
}
