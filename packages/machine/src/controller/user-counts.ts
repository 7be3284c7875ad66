/**
 * Adds user counts to the instances of services that are scaling down, so that those with the fewest users are removed.
 */
import type { Desired } from '@holdfast/engine';
import type { InstanceObservation, Observation } from '@holdfast/engine/platform';
import { instanceCount } from '@holdfast/engine/watchers';
import type { Service } from '@holdfast/spec';

/** Returns the user counts of a service, by instance. */
export type CountUsers = (service: string) => Promise<Readonly<Record<string, number>>>;

/** Counting sticky sessions is slow, so the router is queried only when the result decides something. */
export async function withUsers(
  observed: Observation,
  { active, scale }: Desired,
  countUsers: CountUsers,
): Promise<Observation> {
  const shrinking = (active?.app.services ?? []).filter(
    (service) =>
      service.stateful !== undefined && stayingOf(service, observed).length > instanceCount(service, scale),
  );
  if (shrinking.length === 0) return observed;
  const counts = shrinking.map((service) => usersOf(service, observed, countUsers));
  const users = Object.assign({}, ...(await Promise.all(counts))) as Readonly<Record<string, number>>;
  const instances = observed.instances.map((instance) => {
    const known = users[instance.id];
    return known === undefined ? instance : { ...instance, users: known };
  });
  return { ...observed, instances };
}

function stayingOf({ name }: Service, { instances }: Observation): readonly InstanceObservation[] {
  return instances.filter(({ service, state }) => service === name && state === 'ready');
}

async function usersOf(
  service: Service,
  observed: Observation,
  countUsers: CountUsers,
): Promise<Readonly<Record<string, number>>> {
  if (service.stateful?.handoff !== true) return countUsers(service.name);
  const own = stayingOf(service, observed);
  return Object.fromEntries(own.map(({ id, session }) => [id, session?.answer?.sessions ?? 0]));
}
