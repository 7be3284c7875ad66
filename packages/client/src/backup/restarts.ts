/** Chooses the services that a restore in place restarts, because their memory may still have what it has undone. Pure. */
import type { VolumesRequest } from '@holdfast/backup';
import { listed } from '@holdfast/base/text';
import { ownsSessions, servicesWithAccount, type App, type Service } from '@holdfast/spec';

export interface Restarts {
  /** Their new instances start beside the old ones. */
  readonly rolling: readonly string[];
  /** Those among them whose sessions move to the new instances. */
  readonly keepSessions: readonly string[];
  /** Their old instances stop first, because a rolling restart would leave their users on the old memory for a whole drain. */
  readonly recreated: readonly string[];
}

export const NO_RESTARTS: Restarts = { rolling: [], keepSessions: [], recreated: [] };

/** A TCP service, such as a cache, has an account without using it, and may keep its only copy of something in memory. */
export function restartsAfter(
  app: App,
  { restored = [], stops = [] }: Partial<VolumesRequest> = {},
): Restarts {
  const isRestored = (name: string): boolean =>
    restored.some(({ volume }) => volume === name || volume.startsWith(`${name}.`));
  const users = new Set([
    ...servicesWithAccount(app).flatMap(({ name, isTcp }) => (isTcp === true ? [] : name)),
    ...(app.volumes ?? []).flatMap(({ name, services }) => (isRestored(name) ? services : [])),
  ]);
  // Those that stop for the swap of their volumes start with the restored data anyway.
  const services = app.services.filter(({ name }) => users.has(name) && !stops.includes(name));
  const named = (isChosen: (service: Service) => boolean): string[] =>
    services.filter(isChosen).map(({ name }) => name);
  return {
    rolling: named((service) => !holdsUsers(service)),
    keepSessions: named(({ stateful }) => stateful?.handoff === true),
    recreated: named(holdsUsers),
  };
}

/** Whether an old instance keeps its users until their sessions end. */
function holdsUsers(service: Service): boolean {
  return ownsSessions(service) && !service.stateful.handoff;
}

/** Returns what the user should know before agreeing, one sentence each. */
export function describeRestarts({ rolling, recreated }: Restarts): string[] {
  const all = [...rolling, ...recreated];
  if (all.length === 0) return [];
  return [
    `Afterwards ${listed(all)} ${all.length === 1 ? 'is' : 'are'} restarted, to drop what is cached in memory. To leave ${all.length === 1 ? 'it' : 'them'} running, add --no-restart.`,
    ...(recreated.length === 0
      ? []
      : [
          `The sessions of ${listed(recreated)} end, and requests wait or get the maintenance page during the restart.`,
        ]),
  ];
}
