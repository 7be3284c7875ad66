/** Finds instances that stay unready outside a rollout, for which Kubernetes has no deadline. Pure. */
import type { InstanceObservation, Observation } from '../platform/observation.ts';
import { hadTimeWithDatabase } from '../platform/time-with-database.ts';
import type { Desired } from './desired.ts';

/** An instance may be unready for `health.start`, and at least for this many ms. */
const LEAST_ALLOWANCE = 60_000;

/** Names the instances that are unlikely to recover, each with its cause. Returns undefined when there are none. */
export function unreadyInstances(
  { latest, active, accepted }: Desired,
  observed: Observation,
): string | undefined {
  // The release in progress may be the fix.
  if (active !== latest) return undefined;
  const { instances, now } = observed;
  const lastStart = accepted === active ? 0 : Math.max(...instances.map(({ startedAt }) => startedAt));
  const words = active.app.services.flatMap(({ name, health }) => {
    const allowance = Math.max(health.start, LEAST_ALLOWANCE);
    return instances
      .filter((one) => one.service === name && one.template === active.templates[name] && isFailing(one))
      .filter(({ since, runsSince = 0 }) => now - Math.max(since, runsSince, lastStart) >= allowance)
      .filter((one) => hadTimeWithDatabase(one, allowance, observed))
      .map(
        ({ id, since, problem = '' }) =>
          `${id} has not been ready since ${new Date(since).toISOString()}: ${problem}`,
      );
  });
  return words.length === 0 ? undefined : words.join('; ');
}

function isFailing({ state, problem, waitsForCluster }: InstanceObservation): boolean {
  return (state === 'unready' || state === 'starting') && problem !== undefined && waitsForCluster !== true;
}
