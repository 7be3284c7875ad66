/** The `BackupRole` of a replication or Galera member. */
import { pollUntil } from '@holdfast/base';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { MemberState } from '../cluster/member.ts';
import { sequenceOf } from '../replication/gtid.ts';
import type { BackupRole } from './local-server.ts';

export interface MemberRoleDependencies {
  readonly lease: () => DatabaseLease | undefined;
  readonly acceptsWrites: () => boolean;
  readonly stateOf: (id: string) => Promise<MemberState | undefined>;
  readonly otherStates: () => Promise<readonly (MemberState | undefined)[]>;
  /** Runs `work` with the protection that a donor has. */
  readonly asDonor: BackupRole['guardBase'];
}

/** How long a base backup waits for Galera members that are joining or leaving, in ms. */
const JOIN_WAIT = { interval: 500, timeout: 60_000 };

export function memberRole(deps: MemberRoleDependencies): BackupRole {
  return {
    safeSequence: () => safeSequence(deps),
    isMember: true,
    async guardBase(work, signal) {
      const isCalm = async (): Promise<boolean> => isMembershipStable(await deps.otherStates(), deps.lease());
      await pollUntil(isCalm, { ...JOIN_WAIT, signal });
      return deps.asDonor(work, signal);
    },
  };
}

/**
 * A Galera donor can hang if a member joins or leaves meanwhile (see hung-donor.ts). A member under repair stays synced while it
 * fetches its clone, and restarts just after that. Pure.
 */
export function isMembershipStable(
  others: readonly (MemberState | undefined)[],
  lease: Pick<DatabaseLease, 'comparison'> | undefined,
): boolean {
  const { repair, differences = [] } = lease?.comparison ?? {};
  const isRepairing = repair !== undefined || differences.some(({ isToRepair }) => isToRepair);
  return others.every(
    (state) =>
      state?.galera === undefined || (state.galera.isSynced && state.isStopping !== true && !isRepairing),
  );
}

/**
 * A killed connection commits without an acknowledgement, so the standby is asked what it has received. Without a standby no
 * other member can take over, and with Galera every member has what is committed.
 */
async function safeSequence({
  lease,
  acceptsWrites,
  stateOf,
}: MemberRoleDependencies): Promise<number | undefined> {
  const before = lease();
  if (before === undefined || !acceptsWrites()) return undefined;
  const { standby, topology, epoch } = before;
  if (standby === null || topology === 'galera') return Infinity;
  const state = await stateOf(standby.id);
  return state?.life === standby.life && lease()?.epoch === epoch ? sequenceOf(state.received) : undefined;
}
