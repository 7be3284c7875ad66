/**
 * Lets a database grow without restarting its servers. An agent starts with a list of members, and learns of later ones from the
 * lease. So an agent that sees a lease with a new standby or primary also knows that member. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { MemberSettings } from './member-settings.ts';
import type { DatabaseLease, LeaseChange } from './lease.ts';

/** Returns the members that an agent knows in addition to those that it was started with. */
export function addedMembers(startedWith: number, { members }: DatabaseLease): readonly MemberSettings[] {
  return members?.slice(startedWith) ?? [];
}

export interface RunningMembers {
  /** For each agent, the number of members that it was started with. */
  readonly startedWith: readonly number[];
  /** A member that is being removed still runs, so the others must not forget it yet. */
  readonly hasSurplus: boolean;
}

/** Returns the change that the controller has to write to the lease, if any. A blank lease is left to the members. */
export function membersUpdate(
  desired: readonly MemberSettings[],
  { startedWith, hasSurplus }: RunningMembers,
  lease: DatabaseLease,
): LeaseChange | undefined {
  const members = startedWith.some((count) => count < desired.length) ? desired : null;
  if (lease.epoch === 0 || hasSurplus || isDeepStrictEqual(members, lease.members)) return undefined;
  return { members };
}
