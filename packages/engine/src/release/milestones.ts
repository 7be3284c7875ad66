/** What counts as the progress of a start or a release, on both platforms. Pure. */
import type { Sighting } from '@holdfast/base/liveness';
import { componentsOf } from '../platform/components.ts';
import type { ServiceStatus, Status } from '../platform/status.ts';

/** The statement that runs and the rows of a backfill, without the attempts and times that a blocked migration reports. */
const MIGRATION_STEP = /^\S+:\d+: (?:statement \d+|\d+ of about)/;

export function sightingOf(status: Status | undefined): Sighting {
  if (status === undefined) return {};
  const { database, migrations, services, waiting } = status;
  const { members = [] } = database;
  const steps = waiting
    .filter(({ part }) => part === 'migrations')
    .flatMap(({ reason }) => MIGRATION_STEP.exec(reason)?.[0] ?? []);
  return {
    milestones: [
      ...componentsOf(status).map(({ name, state }) => `${name} ${state}`),
      ...members.map(({ id, state }) => `${id} ${state}`),
      `${migrations.applied} migrations`,
      ...steps,
      ...services.flatMap(milestonesOf),
    ],
    growsWithData:
      [migrations.state, migrations.contract?.state].includes('running') ||
      [database, ...members].some(({ state }) => state === 'starting' || state === 'unready'),
  };
}

/** Instances are counted and not named, because a pod that is replaced again and again has a new name each time. */
function milestonesOf({ name, instances, rollout }: ServiceStatus): string[] {
  const current = instances.filter(({ outdated }) => outdated !== true);
  return [
    `${name} ${current.length} started`,
    `${name} ${current.filter(({ state }) => state === 'ready').length} ready`,
    `${name} ${instances.length - current.length} outdated`,
    ...(rollout === undefined ? [] : [`${name} ${rollout.state} ${rollout.share}`]),
  ];
}
