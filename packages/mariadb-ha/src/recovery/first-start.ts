/**
 * Decides whose data a database starts from when no member has accepted writes under this lease yet. Replication and
 * Galera both use it. Pure.
 */
import { awaitsChoice, type DatabaseLease } from '../cluster/lease.ts';
import { awaiting, type MemberReport, type Undecided } from './data-report.ts';

/** This member's data begins a new history, and all others clone it. */
export interface NewHistory {
  readonly kind: 'begin';
  readonly id: string;
}

/** Returns the member that the operator chose. The choice counts only while Holdfast cannot decide by itself. */
export function chosenByOperator(lease: DatabaseLease): string | undefined {
  return awaitsChoice(lease) ? (lease.wanted ?? undefined) : undefined;
}

/** Returns the next primary's epoch. A lease that was lost or rolled back has a lower epoch than the members' data. */
export function nextEpoch({ epoch }: DatabaseLease, members: readonly MemberReport[]): number {
  return Math.max(epoch, ...members.map(({ data }) => data?.epoch ?? 0)) + 1;
}

/**
 * Returns whether a member has run under a later lease, which means that this one was rolled back. Epochs from another
 * history are ignored, since members keep their old data while a single server runs. The exception is a primary that is
 * about to start a new history.
 */
export function isRolledBack(
  { history, epoch, position, primary }: DatabaseLease,
  members: readonly MemberReport[],
): boolean {
  const opener = position === null ? primary : null;
  return members.some(
    ({ id, data }) => (data?.epoch ?? 0) > epoch && (id === opener || data?.history === history),
  );
}

/**
 * Chooses the member whose data starts the history. After a topology change or an interrupted first start the lease
 * names it, and a blank lease means the first member. An empty data directory is initialized only if nothing shows that
 * the database has existed.
 * @returns undefined if the lease is blank although there were members before, which means that it was lost
 */
export function firstStart(
  lease: DatabaseLease,
  members: readonly MemberReport[],
): NewHistory | Undecided | undefined {
  const first = members.find(({ id }) => id === lease.primary) ?? members[0];
  if (first?.data === undefined)
    return { kind: 'ask', why: 'the server whose data comes first does not respond', awaited: 'starting' };
  const { id, data } = first;
  if (!data.hasData) return initialising(id, members);
  if (lease.primary === null && data.history !== undefined) return undefined;
  const why = data.damage ?? (lease.primary === null ? data.recordMismatch : undefined);
  return why === undefined ? { kind: 'begin', id } : { kind: 'ask', why: `${id}: ${why}` };
}

function initialising(id: string, members: readonly MemberReport[]): NewHistory | Undecided {
  const hasExisted = members.some(({ data }) => data?.hasData === true || data?.recordMismatch !== undefined);
  if (hasExisted) return { kind: 'ask', why: `${id} is empty, but this database has existed before` };
  const why = 'a new database is initialised only when every server has reported that it is empty';
  return awaiting(members) === undefined ? { kind: 'begin', id } : { kind: 'ask', why, awaited: 'starting' };
}
