/** Says whether maintenance has taken effect, on both platforms. Pure. */
import { eventHoldOf } from '@holdfast/mariadb-ha/settings';
import { bypassPath } from '@holdfast/router/config';
import type { Status } from '../platform/status.ts';
import { isHeld, servingOf, withServing } from '../release/serving.ts';
import type { PhaseInput } from './phase.ts';
import type { DatabaseObservation, OpenToUsers } from '../platform/observation.ts';

export function maintenanceStatus({
  desired,
  observed,
}: Pick<PhaseInput, 'desired' | 'observed'>): Status['maintenance'] {
  const serving = servingOf(desired);
  if (serving.maintenance === undefined) return undefined;
  const { latest, active = latest } = desired;
  const { router, instances, jobs = [], rollouts } = observed;
  const isRouted =
    router.structure === withServing(active, serving).structure && (router.lacks ?? []).length === 0;
  // A worker that the active version no longer has is known only by its lack of a port.
  const running = instances.filter(({ port, state, mayRun }) => port === 0 && (state !== 'dead' || mayRun));
  const starting = active.app.services.filter(
    (service) => isHeld(service, serving) && (rollouts?.[service.name]?.replicas ?? 0) > 0,
  );
  const workers = new Set([...running.map(({ service }) => service), ...starting.map(({ name }) => name)]);
  return {
    since: serving.maintenance.since,
    bypass: bypassPath(serving.maintenance.token),
    pending: [
      ...(isRouted
        ? (router.openToUsers ?? []).flatMap(openRequests)
        : ['the router does not show the page yet']),
      ...[...workers].map((name) => `the worker ${name} has not stopped yet`),
      ...jobs.flatMap(({ name, running: run, isSuspended }) => {
        if (run !== undefined) return [`the job ${name} is still running`];
        return isSuspended === false ? [`the job ${name} is not suspended yet`] : [];
      }),
      ...runningEvents(observed.database, desiredEventHold(desired)),
    ],
  };
}

export function desiredEventHold(desired: PhaseInput['desired']): string | undefined {
  return eventHoldOf(servingOf(desired).maintenance);
}

/** The text has no count, which would change the status with every request that ends. */
function openRequests({ router, open }: OpenToUsers): string[] {
  if (open === undefined) return [`${router} may still serve users`];
  return open === 0 ? [] : [`${router} still has open requests of users`];
}

/** An external database has no members, and its events are its owner's. */
function runningEvents({ members = [], events }: DatabaseObservation, hold: string | undefined): string[] {
  if (members.length === 0) return [];
  if (events === undefined || events.hold !== hold) return ['the scheduled events are not held yet'];
  return events.unconfirmed.map((id) => `the server ${id} may still run a scheduled event`);
}
