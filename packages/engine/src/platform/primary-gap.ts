/** Tells a switchover from an outage while a database with several servers has no primary that serves, for both platforms. Pure. */
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import type { DatabaseMember, DatabaseObservation } from './observation.ts';

/** What the earlier observations have found since the last one with a serving primary. */
export interface PrimaryGap {
  /** In ms since the epoch. */
  readonly since: number;
  /** An outage stays one until a primary serves, also while its successor is promoted. */
  readonly isOutage: boolean;
}

/** A switchover that takes more ms than this counts as an outage, because clients time out. */
const LONGEST_SWITCHOVER = 15_000;

/**
 * Returns the fields of the database's observation that describe a switchover, or none.
 * @param gap is undefined if a primary served at the last observation
 */
export function switchoverOf(
  lease: DatabaseLease | undefined,
  members: readonly DatabaseMember[],
  gap: PrimaryGap | undefined,
  now: number,
): Pick<DatabaseObservation, 'switchingTo' | 'problem'> {
  if (lease === undefined || lease.blocked !== null || hasServingPrimary(members)) return {};
  if (gap !== undefined && (gap.isOutage || now - gap.since > LONGEST_SWITCHOVER)) return {};
  const hasFailedOver = now - (lease.failover?.at ?? -Infinity) < LONGEST_SWITCHOVER;
  const successor = members.find(
    ({ id }) => id === (hasFailedOver ? undefined : successorOf(lease, members)),
  );
  if (successor?.state !== 'ready') return {};
  return {
    switchingTo: successor.id,
    problem: `it is switching over to ${successor.id}, and writes pause until then`,
  };
}

export function hasServingPrimary(members: readonly DatabaseMember[]): boolean {
  return members.some(({ role, state }) => role === 'primary' && state === 'ready');
}

function successorOf(lease: DatabaseLease, members: readonly DatabaseMember[]): string | undefined {
  const { state, wanted, standby } = lease;
  const primary = members.find(({ id }) => id === lease.primary);
  if (primary === undefined) return undefined;
  if (state === 'released') return wanted ?? undefined;
  // The first primary has no predecessor.
  if (state === 'promoting') return lease.epoch > 1 ? primary.id : undefined;
  // The agent of a deleted pod switches over before it stops.
  if (primary.problem?.includes(' is terminating') === true) return wanted ?? standby?.id;
  if (primary.state !== 'ready') return primary.problem === undefined ? (wanted ?? undefined) : undefined;
  // The members report their roles a moment after the lease has changed.
  return wanted ?? (members.every((one) => one.state === 'ready') ? primary.id : undefined);
}

/** The ledger's problem for a moment after it has lost its connection, as it does in every switchover. */
export const LEDGER_RECONNECTS = 'it is reconnecting to the database';

/**
 * Returns the problem of a ledger that responds, but is not ready.
 * @param unreadyFor the ms since it was last ready
 */
export function ledgerProblem(reported: string | undefined, unreadyFor: number): string | undefined {
  return unreadyFor <= LONGEST_SWITCHOVER ? LEDGER_RECONNECTS : reported;
}
