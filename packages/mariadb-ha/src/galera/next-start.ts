/**
 * Decides how a member outside the Galera cluster starts its server: by joining, by cloning first, or by bootstrapping. Pure.
 *
 * Galera cannot restart by itself once all servers have stopped. One has to bootstrap, and its data then replaces that of
 * the others. If it is not the most advanced one, acknowledged writes are lost. If two do it, there are two clusters.
 *
 * There is no coordinator: each member runs this function on the lease and on what the others report.
 *
 * - While any member is in the primary component, nobody bootstraps. The others join or clone, one at a time.
 * - Otherwise all members must report their positions, and the most advanced one bootstraps. Ties are broken in the same
 *   order everywhere, so the same reports name the same member.
 * - If the last writes may have been only on a volume that is lost or outdated, an operator decides.
 */
import assert from 'node:assert/strict';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { GaleraState } from '../cluster/member.ts';
import type { DataReport, MemberReport, Undecided } from '../recovery/data-report.ts';
import { chosenByOperator, firstStart, isRolledBack, type NewHistory } from '../recovery/first-start.ts';
import { lastWriters } from './last-writers.ts';
import { parsePosition, type GaleraPosition } from './position.ts';
import { differs, mayDiffer } from '../verify/comparison-record.ts';

/** What is known about a member. */
export interface GaleraPeer extends Pick<GaleraState, 'isPart' | 'runs' | 'keptFrom' | 'copies'> {
  readonly id: string;
  /**
   * The position of its data. Null means that the data belongs to no cluster, and undefined that it has not reported
   * yet.
   */
  readonly position: GaleraPosition | null | undefined;
  readonly data?: DataReport | undefined;
}

/** Another member as it has last reported. This only decides who goes first, so it may be slightly out of date. */
export interface QueuedPeer extends GaleraPeer {
  /** It has not reported yet, and may be cloning. */
  readonly isUnknown?: boolean;
  /** It was first in the queue for too long without joining, so the others no longer wait for it. */
  readonly isOverdue?: boolean;
}

export type NextStart =
  | { readonly kind: 'join' }
  /** The member clones a donor first. */
  | { readonly kind: 'clone'; readonly from: string; readonly isRedundant: boolean }
  /** The member bootstraps with the cluster's existing UUID and sequence numbers. */
  | { readonly kind: 'begin' }
  /** The member bootstraps a new cluster from its data, whatever the others have. */
  | { readonly kind: 'new-cluster' }
  | { readonly kind: 'wait'; readonly for?: string }
  /** The member waits, for a limited time, while another one clones or joins. */
  | { readonly kind: 'queue'; readonly behind: string }
  | Undecided;

export interface GaleraView {
  readonly self: GaleraPeer;
  readonly others: readonly GaleraPeer[];
  readonly queue: readonly QueuedPeer[];
  /** The ids of all members, in a stable order. */
  readonly order: readonly string[];
  readonly lease: DatabaseLease;
  /** The donor whose clone has just failed. It may have damage that its own server has not noticed. */
  readonly failedDonor?: string | undefined;
}

export function nextStart(view: GaleraView): NextStart {
  const { self, others, lease } = view;
  const parts = others.filter(({ isPart }) => isPart);
  if (parts.length > 0) return joining(view, parts);
  const first = newCluster(lease, reportsOf(view));
  if (first?.kind === 'begin')
    return first.id === self.id ? { kind: 'new-cluster' } : { kind: 'wait', for: first.id };
  const next = first ?? restartCluster(view);
  if (next.kind === 'begin') assertMayBootstrap(view);
  return next;
}

function assertMayBootstrap({ self, others }: GaleraView): void {
  for (const { position } of others) {
    assert(position !== undefined, 'every member has reported before a bootstrap');
    const isSameCluster = position !== null && position.uuid === self.position?.uuid;
    assert(!isSameCluster || hasReached(self, position), 'no member is ahead of the one that bootstraps');
  }
}

/** Decides who bootstraps a new cluster. Returns undefined if the members have already formed one. */
function newCluster(
  lease: DatabaseLease,
  members: readonly MemberReport[],
): NewHistory | Undecided | undefined {
  const chosen = chosenByOperator(lease);
  if (chosen !== undefined) return { kind: 'begin', id: chosen };
  return lease.position === null && !isRolledBack(lease, members) ? firstStart(lease, members) : undefined;
}

/** Returns the data reports of all members, in member order. */
export function reportsOf({ self, others, order }: GaleraView): MemberReport[] {
  return order.map((id) => ({ id, data: [self, ...others].find((member) => member.id === id)?.data }));
}

function joining(view: GaleraView, parts: readonly GaleraPeer[]): NextStart {
  const { self, queue } = view;
  const need = needOf(self, parts);
  if (need === 'wait') return { kind: 'wait' };
  const outside = queue.filter(({ isPart }) => !isPart);
  // A clone can take hours. Another clone waits for all of it, but a member that only has to join does not.
  const cloning = outside.find(({ copies, isUnknown }) => copies === true || isUnknown === true);
  if (need === 'clone' && cloning !== undefined) return { kind: 'wait', for: cloning.id };
  const first = firstInQueue([self, ...outside.filter(({ isOverdue }) => isOverdue !== true)], parts, view);
  if (first !== undefined && first.id !== self.id) return { kind: 'queue', behind: first.id };
  return need === 'join' ? { kind: 'join' } : chooseDonor(view, parts);
}

/** A member joins by IST if another member still has the write-sets that it lacks. Otherwise it needs a clone. */
function needOf({ position }: GaleraPeer, parts: readonly GaleraPeer[]): 'join' | 'clone' | 'wait' {
  if (position === undefined) return 'wait';
  const alike = parts.filter((part) => part.position?.uuid === position?.uuid);
  if (position === null || alike.length === 0) return 'clone';
  const { seqno } = position;
  // A member that is ahead of all others has only applied faster, so it waits for them.
  if (alike.every((part) => (part.position?.seqno ?? 0) < seqno)) return 'wait';
  return alike.some(({ keptFrom = Infinity }) => keptFrom <= seqno + 1) ? 'join' : 'clone';
}

/**
 * Members go one at a time, because each join stalls the cluster, and a donor can hang if a server joins during a clone (see
 * hung-donor.ts). All members sort the queue alike, so no two wait for each other: first one that has begun, then joins, then clones.
 */
function firstInQueue(
  members: readonly GaleraPeer[],
  parts: readonly GaleraPeer[],
  { order }: GaleraView,
): GaleraPeer | undefined {
  const sorted = members.toSorted((one, other) => order.indexOf(one.id) - order.indexOf(other.id));
  const reported = sorted.filter(({ position }) => position !== undefined);
  return (
    sorted.find(({ runs, copies }) => runs || copies === true) ??
    reported.find((member) => needOf(member, parts) !== 'clone') ??
    reported[0]
  );
}

/** Chooses a donor, preferably one that is not the writer, and whose data is not known to differ from the writer's. */
function chooseDonor(view: GaleraView, parts: readonly GaleraPeer[]): NextStart {
  const { self, lease } = view;
  const intact = parts.filter(({ data }) => data?.damage === undefined);
  const agreeing = intact.filter(({ id }) => !mayDiffer(lease, id));
  const untried = agreeing.filter(({ id }) => id !== view.failedDonor);
  const [from] = [
    ...untried.filter(({ id }) => id !== lease.primary),
    ...untried,
    ...agreeing,
    ...intact,
    ...parts,
  ];
  if (from === undefined) return { kind: 'wait', for: self.id };
  return {
    kind: 'clone',
    from: from.id,
    isRedundant: hasReached(from, self.position) && !mayDiffer(lease, self.id),
  };
}

function hasReached({ position }: GaleraPeer, least: GaleraPosition | null | undefined): boolean {
  return Boolean(least) && position?.uuid === least?.uuid && (position?.seqno ?? -1) >= (least?.seqno ?? 0);
}

/** Decides who bootstraps when all servers have stopped or lost quorum. */
function restartCluster({ self, others, order, lease }: GaleraView): NextStart {
  const all = [self, ...others];
  const unreported = all.filter(({ position }) => position === undefined);
  if (unreported.length > 0) return awaited(unreported);
  // Without a position in the lease, all members must belong to the same cluster.
  const least = parsePosition(lease.position) ?? { uuid: self.position?.uuid ?? '', seqno: 0 };
  const preferred = order.toSorted(
    (one, other) => Number(differs(lease, one)) - Number(differs(lease, other)),
  );
  const best = latest(all, [lease.primary, ...preferred], least);
  if (best === undefined || !isComplete(all, lease, least))
    return { kind: 'ask', why: whyNot(lease, best === undefined) };
  // Two partitioned servers could reconnect and form a second cluster beside the one being bootstrapped.
  const mayBegin = self.runs || others.every(({ runs }) => !runs);
  return best.id === self.id && mayBegin ? { kind: 'begin' } : { kind: 'wait', for: best.id };
}

/**
 * Galera acknowledges a write once the writer has committed it and the others have received it. Their disks get it a moment later, so
 * after a crash of all servers only the writer's is certain to have it. A server that still runs has applied all that it received.
 */
function isComplete(all: readonly GaleraPeer[], lease: DatabaseLease, least: GaleraPosition): boolean {
  const { position, activity } = lease;
  const current = all.filter((member) => hasReached(member, least));
  const writers = lastWriters(lease);
  const isIntact = (member: GaleraPeer): boolean => {
    if (writers === undefined) return current.includes(member);
    if (writers[member.id] === undefined) return true;
    // An intact volume may lag behind the lease's position, so each is measured against what it had itself.
    const own = parsePosition(writers[member.id]);
    return hasReached(member, own?.uuid === least.uuid ? own : { ...least, seqno: 0 });
  };
  if (all.every(isIntact)) return true;
  if (position === null) return false;
  const isUnchanged =
    activity === 'idle' && current.every((member) => member.position?.seqno === least.seqno);
  return isUnchanged || activity === 'final' || current.some(({ runs }) => runs);
}

function awaited(unreported: readonly GaleraPeer[]): Undecided {
  const why = `${unreported.map(({ id }) => id).join(', ')} may have later writes`;
  return { kind: 'ask', why, awaited: unreported.every(({ runs }) => runs) ? 'starting' : 'unresponsive' };
}

function whyNot({ position }: DatabaseLease, isBehind: boolean): string {
  if (position === null) return 'the lease is lost or outdated, and the servers disagree';
  return isBehind
    ? `writes are missing: the cluster had reached ${position}, and no server has that`
    : 'the last writes may have been only on volumes that are lost or older';
}

/**
 * Returns the most advanced member that is not behind `reached`. Ties go to a running server, and then to the first in
 * `order`.
 */
function latest(
  all: readonly GaleraPeer[],
  order: readonly (string | null)[],
  reached: GaleraPosition | undefined,
): { readonly id: string; readonly seqno: number } | undefined {
  const [best] = all
    .flatMap(({ id, runs, position }) =>
      position?.uuid === reached?.uuid && position ? [{ id, runs, seqno: position.seqno }] : [],
    )
    .filter(({ seqno }) => seqno >= (reached?.seqno ?? 0))
    .toSorted(
      (one, other) =>
        other.seqno - one.seqno ||
        Number(other.runs) - Number(one.runs) ||
        order.indexOf(one.id) - order.indexOf(other.id),
    );
  return best;
}
