/** Compares the status before and after a drill, to report what has moved and what was lost. Pure. */
import { percent } from '@holdfast/base/text';
import type { ServiceStatus, Status } from '@holdfast/engine/status';
import { SLOTS } from '@holdfast/sessions/protocol';

export function whatMoved(before: Status, after: Status): string[] {
  const services = after.services.flatMap((service) => movedIn(earlier(before, service.name), service));
  return [...services, ...movedWrites(before, after)];
}

function movedWrites(before: Status, { database }: Status): string[] {
  const [was, now] = [before.database.members, database.members].map((members) =>
    members?.find(({ role }) => role === 'primary'),
  );
  if (was === undefined || now === undefined || (was.id === now.id && was.pid === now.pid)) return [];
  return [was.id === now.id ? `${now.id} was restarted` : `${now.id} is the primary, in place of ${was.id}`];
}

/** Returns the session losses that the application itself has recorded. */
export function whatWasLost(before: Status, after: Status): string[] {
  return after.services.flatMap(({ name, epoch, lost }) => {
    const known = earlier(before, name)?.epoch ?? epoch ?? 0;
    return lost === undefined || lost.epoch <= known
      ? []
      : [`${name}: the sessions of ${percent(lost.slots / SLOTS)} of its users, which had no replica`];
  });
}

function movedIn(before: ServiceStatus | undefined, { instances }: ServiceStatus): string[] {
  const known = new Map(before?.instances.map((instance) => [instance.id, instance]));
  const now = instances.flatMap(({ id, incarnation, share }) => {
    const was = known.get(id);
    known.delete(id);
    const users = describeShare(was?.share, share);
    if (was === undefined) return [`${id} is new${users}`];
    if (was.incarnation !== incarnation) return [`${id} was replaced${users}`];
    return users === '' ? [] : [`${id} keeps running${users}`];
  });
  return [...now, ...[...known.keys()].map((id) => `${id} has stopped`)];
}

/** A smaller change of a share is not worth reporting. */
const SAME_SHARE = 0.01;

function describeShare(before = 0, after = 0): string {
  if (Math.abs(before - after) < SAME_SHARE) return '';
  return `; it has ${percent(after)} of the users, after ${percent(before)}`;
}

function earlier({ services }: Status, name: string): ServiceStatus | undefined {
  return services.find((service) => service.name === name);
}
