/** Fetches the user counts of instances from the routers. */
import type { InstanceObservation } from '@holdfast/engine/platform';
import { instanceCount } from '@holdfast/engine/watchers';
import type { App } from '@holdfast/spec';
import type { RouterStates } from '../routers/router-states.ts';

/**
 * Returns the counts by instance id. The routers are only queried when it matters: an instance is draining, or a
 * scale-down is pending.
 */
export async function observeUsers(
  instances: readonly InstanceObservation[],
  app: App,
  scale: Readonly<Record<string, number>>,
  routers: RouterStates,
): Promise<Record<string, number>> {
  const stateful = app.services.filter((service) => service.stateful !== undefined);
  const asked = stateful.flatMap((service) => {
    const own = instances.filter((instance) => instance.service === service.name);
    const staying = own.filter(({ state }) => state !== 'leaving' && state !== 'dead');
    const shrinks = staying.length > instanceCount(service, scale);
    return own.filter(({ state }) => state === 'leaving' || (shrinks && state === 'ready'));
  });
  const answers = asked.map(async ({ service, id }) => [id, await routers.users(service, id)] as const);
  const known = (await Promise.all(answers)).flatMap(([id, count]) =>
    count === undefined ? [] : [[id, count]],
  );
  return Object.fromEntries(known) as Record<string, number>;
}
