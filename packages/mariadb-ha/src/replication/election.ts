/**
 * Elects the primary of a replicated database when no running standby can take over, as after a power failure. Pure.
 *
 * Choosing the member with the highest position is not enough. A restarted member's volume may be empty, outdated,
 * foreign or corrupt, and the member with the last acknowledged write may not have reported yet. A position can also be
 * too high: a former primary's binary log may end in writes that were never acknowledged.
 *
 * The election relies on two facts. Every acknowledged write is on two members, unless the lease says that the primary
 * was alone. And the lease records the primary, its standby, and a position that the database has reached. So it waits for
 * the members that could have the last write, discards what it cannot trust, and promotes the most advanced of the rest.
 * With at most one bad volume, that member has every acknowledged write. If that cannot be shown, an operator decides.
 */
import assert from 'node:assert/strict';
import { sequenceOf, writerOf } from './gtid.ts';
import { isOpening, type DatabaseLease } from '../cluster/lease.ts';
import { awaiting, type DataReport, type MemberReport, type Undecided } from '../recovery/data-report.ts';
import { chosenByOperator, firstStart, isRolledBack, type NewHistory } from '../recovery/first-start.ts';
import { differs } from '../verify/comparison-record.ts';

export type ElectionResult = { readonly kind: 'promote'; readonly id: string } | NewHistory | Undecided;

/** A member whose data is readable and belongs to the database. */
interface IntactMember {
  readonly id: string;
  readonly data: DataReport;
  readonly sequence: number;
}

/** @param reports the reports of all members, in `server_id` order */
export function elect(lease: DatabaseLease, reports: readonly MemberReport[]): ElectionResult {
  const chosen = chosenByOperator(lease);
  if (chosen !== undefined) return { kind: 'begin', id: chosen };
  if (lease.disputed) return { kind: 'ask', why: 'a replica has acknowledged writes that the primary lacks' };
  const members = withoutCommonDamage(reports);
  if (isRolledBack(lease, members)) return withoutLease(members);
  if (lease.primary === null || isOpening(lease)) return firstStart(lease, members) ?? withoutLease(members);
  const result = awaiting(holders(lease, members)) ?? byLease(lease, members);
  if (result.kind === 'promote') assertPromotable(result.id, lease, members);
  return result;
}

function assertPromotable(id: string, lease: DatabaseLease, members: readonly MemberReport[]): void {
  const data = members.find((member) => member.id === id)?.data;
  assert(
    typeof data?.position === 'string' && data.damage === undefined,
    'the elected member has intact data',
  );
  assert(
    sequenceOf(data.position) >= sequenceOf(lease.position),
    "the elected member has reached the lease's position",
  );
}

/** A table that is broken in the same way everywhere is not the fault of one volume, and no member is better than another. */
function withoutCommonDamage(members: readonly MemberReport[]): readonly MemberReport[] {
  const isCommon = members.every(
    ({ data }) => typeof data?.position === 'string' && data.damage === members[0]?.data?.damage,
  );
  return isCommon
    ? members.map(({ id, data }) => ({ id, data: data && { ...data, damage: undefined } }))
    : members;
}

/** The members that may have the last acknowledged write. Without a standby any replica may have acknowledged it. */
function holders(
  { primary, standby, alone }: DatabaseLease,
  members: readonly MemberReport[],
): readonly MemberReport[] {
  const former = members.filter(({ id }) => id === primary);
  if (alone || former[0]?.data?.hasAll === true) return former;
  return standby === null ? members : members.filter(({ id }) => id === primary || id === standby.id);
}

function byLease(lease: DatabaseLease, members: readonly MemberReport[]): ElectionResult {
  const { primary, history, alone, standby } = lease;
  const foreign = members.filter(({ data }) => history !== null && (data?.history ?? history) !== history);
  if (!alone && foreign.length > members.length / 2)
    return { kind: 'ask', why: 'the lease belongs to another database than most servers' };
  const sound = intactMembers(members, history);
  const preferred = (id: string): number => (differs(lease, id) ? -2 : [standby?.id, primary].indexOf(id));
  const candidates = sound
    .map((member) => ({ ...member, sequence: progressOf(member, lease, members) }))
    .filter(({ sequence }) => sequence >= sequenceOf(lease.position))
    .toSorted((one, other) => other.sequence - one.sequence || preferred(other.id) - preferred(one.id));
  const [best] = candidates;
  if (best === undefined)
    return { kind: 'ask', why: `writes are missing: the database had reached ${lease.position ?? 'more'}` };
  if (best.id === primary || hasWitnesses(lease, members, sound)) return { kind: 'promote', id: best.id };
  return { kind: 'ask', why: `the last writes may have been only on volumes that are lost or older` };
}

/** The former primary's volume is the bad one, so all other members that may have acknowledged a write have to be intact. */
function hasWitnesses(
  lease: DatabaseLease,
  members: readonly MemberReport[],
  sound: readonly IntactMember[],
): boolean {
  const isIntact = ({ id }: MemberReport): boolean =>
    sound.some((member) => member.id === id && member.data.lacksRelayLog !== true);
  const witnesses = holders(lease, members).filter(({ id }) => id !== lease.primary);
  const isBehind = ({ id, sequence }: IntactMember): boolean =>
    id === lease.standby?.id && sequence < sequenceOf(lease.position);
  return witnesses.length > 0 && witnesses.every(isIntact) && !sound.some(isBehind);
}

/**
 * Returns how much of the database's history a member has, or -1 if that is unknown. Only the lease's primary has
 * written beyond the lease's position, so anything else there is the unacknowledged tail of an earlier primary's binary
 * log.
 */
function progressOf(
  { id, data, sequence }: IntactMember,
  lease: DatabaseLease,
  members: readonly MemberReport[],
): number {
  const { position, primary, epoch } = lease;
  if (position === null || data.position === position) return sequence;
  // The primary stamps its data before its first write, so this is a snapshot from an earlier epoch.
  if (id === primary) return (data.epoch ?? epoch) < epoch ? -1 : sequence;
  const writer = writerOf(data.position);
  if (members[writer - 1]?.id === primary) return sequence;
  return writer === writerOf(position) ? Math.min(sequence, sequenceOf(position)) : -1;
}

/**
 * Without a lease it is unknown who had the last writes, so all members must be intact and one must lead in both
 * position and epoch.
 */
function withoutLease(members: readonly MemberReport[]): ElectionResult {
  const sound = intactMembers(members, members[0]?.data?.history ?? '');
  const best = sound.find((one) =>
    sound.every(
      (other) => one.sequence >= other.sequence && (one.data.epoch ?? 0) >= (other.data.epoch ?? 0),
    ),
  );
  if (best !== undefined && sound.length === members.length) return { kind: 'promote', id: best.id };
  return awaiting(members) ?? { kind: 'ask', why: 'the lease is lost or outdated, and the servers disagree' };
}

function intactMembers(members: readonly MemberReport[], history: string | null): IntactMember[] {
  return members.flatMap(({ id, data }) =>
    typeof data?.position === 'string' &&
    data.damage === undefined &&
    (history ?? data.history) === data.history
      ? [{ id, data, sequence: sequenceOf(data.position) }]
      : [],
  );
}
