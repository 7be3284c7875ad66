/**
 * What a member does that has no part in the cluster: join it, or begin it again after all have ended. The one with the latest
 * writes begins, and only when all have told how far they go: so nothing that was acknowledged is left behind. Pure.
 */
import type { DataReport, Reported, Undecided } from '../recovery/data-report.ts';
import { chosenByOperator, firstStart, isRolledBack, type Beginning } from '../recovery/first-start.ts';
import type { Lease } from '../replication/lease.ts';
import { parsePosition, type Position } from './position.ts';

/** What is known of a member. */
export interface Standing {
  readonly id: string;
  /** It works in a cluster that has the majority. */
  readonly isPart: boolean;
  /** It has a server, in whatever state. */
  readonly runs: boolean;
  /** How far its data goes; null: it has none of a cluster, undefined: it has not told yet. */
  readonly position: Position | null | undefined;
  /** The first write that it can still hand on by itself, without a copy of everything. */
  readonly keptFrom?: number | undefined;
  /** It gets another one's data just now. */
  readonly copies?: boolean;
  readonly data?: DataReport | undefined;
}

export type NextStart =
  | { readonly kind: 'join' }
  /** Takes over another member's data first. */
  | { readonly kind: 'copy'; readonly from: string; readonly isRedundant: boolean }
  /** Goes on with the cluster's UUID and numbers. */
  | { readonly kind: 'begin' }
  /** Its data becomes that of another cluster, whatever the others have. */
  | { readonly kind: 'begin-anew' }
  | { readonly kind: 'wait'; readonly for?: string }
  | Undecided;

export interface Situation {
  readonly self: Standing;
  readonly others: readonly Standing[];
  /** All members, in an order that stays. */
  readonly order: readonly string[];
  readonly lease: Lease;
  /** It waits for those that join before it: the cluster stands still for a moment for each, and longer for several at once. */
  readonly isInTurn: boolean;
}

export function nextStart(situation: Situation): NextStart {
  const { self, others, lease } = situation;
  const parts = others.filter(({ isPart }) => isPart);
  if (parts.length > 0) return joining(situation, parts);
  const first = newCluster(lease, reportsOf(situation));
  if (first?.kind !== 'begin') return first ?? again(situation);
  return first.id === self.id ? { kind: 'begin-anew' } : { kind: 'wait', for: first.id };
}

/** Undefined when the members have been a cluster already. */
function newCluster(lease: Lease, members: readonly Reported[]): Beginning | Undecided | undefined {
  const chosen = chosenByOperator(lease);
  if (chosen !== undefined) return { kind: 'begin', id: chosen };
  return lease.position === null && !isRolledBack(lease, members) ? firstStart(lease, members) : undefined;
}

/** What all members have said of their data, in their order. */
export function reportsOf({ self, others, order }: Situation): Reported[] {
  return order.map((id) => ({ id, data: [self, ...others].find((member) => member.id === id)?.data }));
}

/** What a member lacks it gets from the others, as long as they keep it. */
function joining(situation: Situation, parts: readonly Standing[]): NextStart {
  const { position } = situation.self;
  if (position === undefined) return { kind: 'wait' };
  const alike = parts.filter((part) => part.position?.uuid === position?.uuid);
  if (position === null || alike.length === 0) return copying(situation, parts);
  const { seqno } = position;
  // Who has more than all others has applied faster than they.
  if (alike.every((part) => (part.position?.seqno ?? 0) < seqno)) return { kind: 'wait' };
  if (!alike.some(({ keptFrom = Infinity }) => keptFrom <= seqno + 1)) return copying(situation, parts);
  const first = situation.isInTurn ? joinsBefore(situation) : undefined;
  return first === undefined ? { kind: 'join' } : { kind: 'wait', for: first.id };
}

/**
 * From one that takes no writes, if there is one; so the next one waits until the first has joined. A server that gives a copy while
 * another one joins can stand still for ever (stuck-copy.ts).
 */
function copying(situation: Situation, parts: readonly Standing[]): NextStart {
  const { self, others, lease, isInTurn } = situation;
  const busy = others.find(
    (other) => !other.isPart && (other.copies === true || (isInTurn && isReady(other, situation))),
  );
  if (busy !== undefined) return { kind: 'wait', for: busy.id };
  const intact = parts.filter(({ data }) => data?.damage === undefined);
  const from = intact.find(({ id }) => id !== lease.primary) ?? intact[0] ?? parts[0];
  if (from === undefined) return { kind: 'wait', for: self.id };
  return { kind: 'copy', from: from.id, isRedundant: hasReached(from, self.position) };
}

/** It joins, or is about to, or goes first to get a copy. */
function isReady({ id, runs, position }: Standing, { self, order }: Situation): boolean {
  return runs || Boolean(position) || (position === null && order.indexOf(id) < order.indexOf(self.id));
}

function joinsBefore({ self, others, order }: Situation): Standing | undefined {
  const isBefore = ({ id }: Standing): boolean => order.indexOf(id) < order.indexOf(self.id);
  return others.find(
    (other) => !other.isPart && (other.runs || (isBefore(other) && Boolean(other.position))),
  );
}

function hasReached({ position }: Standing, least: Position | null | undefined): boolean {
  return Boolean(least) && position?.uuid === least?.uuid && (position?.seqno ?? -1) >= (least?.seqno ?? 0);
}

/** All have ended, or have lost the others. */
function again({ self, others, order, lease }: Situation): NextStart {
  const all = [self, ...others];
  const silent = all.filter(({ position }) => position === undefined);
  if (silent.length > 0) return awaited(silent);
  // Without a position in the lease, all members have to be of one cluster.
  const least = parsePosition(lease.position) ?? { uuid: self.position?.uuid ?? '', seqno: 0 };
  const best = latest(all, [lease.primary, ...order], least);
  if (best === undefined || !isComplete(all, lease, least))
    return { kind: 'ask', why: whyNot(lease, best === undefined) };
  // Two servers that had lost each other could come together again beside one that begins.
  const mayBegin = self.runs || others.every(({ runs }) => !runs);
  return best.id === self.id && mayBegin ? { kind: 'begin' } : { kind: 'wait', for: best.id };
}

/**
 * Galera acknowledges a write once the writer has committed it and the others have received it. Their disks get it a moment later, so
 * after a crash of all servers only the writer's is certain to have it. A server that still runs has applied all that it received.
 */
function isComplete(
  all: readonly Standing[],
  { primary, position, activity }: Lease,
  least: Position,
): boolean {
  const current = all.filter((member) => hasReached(member, least));
  const writers = all.filter(({ id }) => primary === null || position === null || id === primary);
  if (writers.every((writer) => current.includes(writer))) return true;
  if (position === null) return false;
  const isUnchanged =
    activity === 'idle' && current.every((member) => member.position?.seqno === least.seqno);
  return isUnchanged || activity === 'final' || current.some(({ runs }) => runs);
}

function awaited(silent: readonly Standing[]): Undecided {
  const why = `${silent.map(({ id }) => id).join(', ')} may have later writes`;
  return { kind: 'ask', why, awaited: silent.every(({ runs }) => runs) ? 'starting' : 'unresponsive' };
}

function whyNot({ position }: Lease, isBehind: boolean): string {
  if (position === null) return 'the lease is lost or outdated, and the servers disagree';
  return isBehind
    ? `writes are missing: the cluster had reached ${position}, and no server has that`
    : 'the last writes may have been only on volumes that are lost or older';
}

/** Of those that are not behind what was reached; among equals one that runs, and then the first. */
function latest(
  all: readonly Standing[],
  order: readonly (string | null)[],
  reached: Position | undefined,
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
