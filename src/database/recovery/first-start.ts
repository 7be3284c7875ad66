/** Whose data a database starts from when no member has taken writes under this lease yet, on replication and on Galera. Pure. */
import type { Lease } from '../replication/lease.ts';
import { awaiting, type Reported, type Undecided } from './data-report.ts';

/** This member's data begins a new history, and all others clone it. */
export interface Beginning {
  readonly kind: 'begin';
  readonly id: string;
}

/** The member that the operator has named, which counts only while Holdfast cannot decide by itself. */
export function chosenByOperator({ primary, blocked, wanted }: Lease): string | undefined {
  return primary === null || blocked !== null ? (wanted ?? undefined) : undefined;
}

/** The epoch of the next primary. A lease that was lost or rolled back has an earlier one than the members' data. */
export function nextEpoch({ epoch }: Lease, members: readonly Reported[]): number {
  return Math.max(epoch, ...members.map(({ data }) => data?.epoch ?? 0)) + 1;
}

/**
 * Whether a member has worked under a later lease than this one, which must then have been rolled back. The epochs of another history
 * say nothing, since members keep their old data while a single server runs. Only that of a primary that is about to open counts.
 */
export function isRolledBack(
  { history, epoch, position, primary }: Lease,
  members: readonly Reported[],
): boolean {
  const opener = position === null ? primary : null;
  return members.some(
    ({ id, data }) => (data?.epoch ?? 0) > epoch && (id === opener || data?.history === history),
  );
}

/**
 * The lease names the member whose data begins the history, after a change of the topology or an interrupted first start. A blank lease
 * means the first member. An empty data directory is initialised only when nothing says that the database has existed.
 * @returns undefined when the lease is blank although there were members before, so that it must have been lost
 */
export function firstStart(lease: Lease, members: readonly Reported[]): Beginning | Undecided | undefined {
  const first = members.find(({ id }) => id === lease.primary) ?? members[0];
  if (first?.data === undefined)
    return { kind: 'ask', why: 'the server whose data comes first does not respond', awaited: 'starting' };
  const { id, data } = first;
  if (!data.hasData) return initialising(id, members);
  if (lease.primary === null && data.history !== undefined) return undefined;
  const why = data.damage ?? (lease.primary === null ? data.recordMismatch : undefined);
  return why === undefined ? { kind: 'begin', id } : { kind: 'ask', why: `${id}: ${why}` };
}

function initialising(id: string, members: readonly Reported[]): Beginning | Undecided {
  const hasExisted = members.some(({ data }) => data?.hasData === true || data?.recordMismatch !== undefined);
  if (hasExisted) return { kind: 'ask', why: `${id} is empty, but this database has existed before` };
  const why = 'a new database is initialised only when every server has reported that it is empty';
  return awaiting(members) === undefined ? { kind: 'begin', id } : { kind: 'ask', why, awaited: 'starting' };
}
