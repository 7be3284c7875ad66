/** In which order the servers of a database are started anew, on a machine and on a cluster. Pure. */
import type { Lease } from './lease.ts';

export interface ReplaceableMember {
  readonly id: string;
  readonly isReady: boolean;
  readonly isOutdated: boolean;
  /** The primary does not know it yet, and gives it no data before it is replaced itself: so nobody waits for it. */
  readonly isNew?: boolean;
}

/**
 * One at a time, while all are well and a standby could take over; the standby and the primary last. A replica that does not work
 * anyway goes at once, since the change may be what mends it; such a primary, too, if nobody can take over.
 * So does a server that worked alone: the others wait for its data.
 * @param isComplete no member is missing
 */
export function nextToReplace(
  members: readonly ReplaceableMember[],
  { primary, standby, state }: Lease,
  isComplete = true,
): string | undefined {
  const outdated = members.filter(({ isOutdated }) => isOutdated);
  const useless = outdated.find(({ id, isReady }) => !isReady && (id !== primary || standby === null));
  if (useless !== undefined) return useless.id;
  const areWell = isComplete && members.every(({ isReady, isNew = false }) => isReady || isNew);
  if (primary !== null && !(areWell && state === 'active' && standby !== null)) return undefined;
  const last = [standby?.id, primary];
  return outdated.map(({ id }) => id).toSorted((one, other) => last.indexOf(one) - last.indexOf(other))[0];
}
