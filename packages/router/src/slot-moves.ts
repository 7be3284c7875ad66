/**
 * Records what one or more successive table changes did to each slot: its previous owner, and whether its sessions were
 * lost. A packed record takes a few kilobytes. Pure.
 */
import { deflateSync, inflateSync } from 'node:zlib';
import { SLOTS } from '@holdfast/sessions/protocol';
import { isReplicated } from './handoff/replicated-table.ts';
import { changedRanges, NOBODY, type OwnerTable } from './owner-table.ts';
import { eachCommonRange, type SlotRange } from './slot-range.ts';

export interface SlotMoves {
  /** The previous owners. Null means no owner. */
  readonly owners: readonly (string | null)[];
  /** From this index on, the previous owner and its backup owner had both exited, so the sessions are lost. */
  readonly lostFrom: number;
  /** For each slot, 0 if it did not move, and otherwise 1 + its index into `owners`. */
  readonly slots: Uint16Array;
}

/** The stored form, with the slots deflated and in base64. */
export interface PackedMoves {
  readonly owners: readonly (string | null)[];
  /** Absent if nothing was lost. */
  readonly lostFrom?: number | undefined;
  readonly slots: string;
}

/** A number of slots that moved from one instance to another, or whose sessions were lost. Null means no owner. */
export interface Flow {
  readonly from: string | null;
  readonly to: string | null;
  readonly slots: number;
  readonly lost?: boolean | undefined;
}

/**
 * Returns undefined if no slot has changed.
 * @param before undefined if no slot had an owner
 */
export function movesBetween(before: OwnerTable | undefined, after: OwnerTable): SlotMoves | undefined {
  const changed = changedRanges(before, after);
  if (before === undefined)
    return changed.length === 0
      ? undefined
      : { owners: [null], lostFrom: 1, slots: marked(changed, () => 1) };
  const lost = lostSlots(before, after);
  if (changed.length === 0 && lost.length === 0) return undefined;
  const { owners } = before;
  const lostFrom = owners.length + 1;
  const places = before.slots;
  const slots = marked(changed, (slot) => Math.min(places[slot] ?? NOBODY, owners.length) + 1);
  for (const slot of lost) slots[slot] = lostFrom + (places[slot] ?? 0) + 1;
  return { owners: [...owners, null, ...(lost.length === 0 ? [] : owners)], lostFrom, slots };
}

function marked(changed: readonly SlotRange[], mark: (slot: number) => number): Uint16Array {
  const slots = new Uint16Array(SLOTS);
  for (const { from, to } of changed) slots.fill(mark(from), from, to);
  return slots;
}

/** Returns a slot's previous owner and whether its sessions were lost, or undefined if it did not move. */
export function formerOwner(
  { owners, lostFrom, slots }: SlotMoves,
  slot: number,
): { id: string | null; lost: boolean } | undefined {
  const index = slots[slot] ?? 0;
  return index === 0 ? undefined : { id: owners[index - 1] ?? null, lost: index > lostFrom };
}

/** An instance that restarts under the same name counts as a different one, because it has lost its memory. */
function lostSlots(before: OwnerTable, after: OwnerTable): number[] {
  if (!isReplicated(before) || !isReplicated(after)) return [];
  const gone = new Set(after.gone);
  const hasEnded = before.members.map(({ incarnation }) => gone.has(incarnation));
  if (!hasEnded.includes(true)) return [];
  const places = new Map(after.members.map(({ incarnation }, place) => [incarnation, place]));
  const placeAfter = before.members.map(({ incarnation }) => places.get(incarnation));
  const lost: number[] = [];
  const { seconds } = before;
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const owner = before.slots[slot] ?? NOBODY;
    const second = seconds[slot] ?? NOBODY;
    if (hasEnded[owner] !== true || hasEnded[second] === false) continue;
    if (placeAfter[owner] !== after.slots[slot]) lost.push(slot);
  }
  return lost;
}

/** Merges two successive changes without losses. Returns undefined if a slot moved in both. */
export function joined(earlier: SlotMoves, later: SlotMoves): SlotMoves | undefined {
  const owners = [...new Set([...earlier.owners, ...later.owners])];
  // Maps the values in `slots` to the merged owners. 0 still means that the slot did not move.
  const indexes = ({ owners: own }: SlotMoves): number[] => [0, ...own.map((one) => owners.indexOf(one) + 1)];
  const earlierIndexes = indexes(earlier);
  const laterIndexes = indexes(later);
  const slots = new Uint16Array(SLOTS);
  let hasMovedTwice = false;
  eachCommonRange(earlier.slots, later.slots, (ofEarlier, ofLater, from, to) => {
    const first = earlierIndexes[ofEarlier] ?? 0;
    const second = laterIndexes[ofLater] ?? 0;
    hasMovedTwice ||= first !== 0 && second !== 0;
    slots.fill(first + second, from, to);
  });
  return hasMovedTwice ? undefined : { owners, lostFrom: owners.length, slots };
}

/**
 * Returns the number of slots that moved between each pair of instances, largest first.
 * @param after the table that the moves led to
 */
export function flowsOf({ owners, lostFrom, slots }: SlotMoves, after: OwnerTable): Flow[] {
  const counts = new Map<number, number>();
  eachCommonRange(slots, after.slots, (former, owner, from, to) => {
    const flow = (former - 1) * (NOBODY + 1) + owner;
    if (former !== 0) counts.set(flow, (counts.get(flow) ?? 0) + to - from);
  });
  const flows = [...counts].map(([flow, count]) => {
    const from = Math.floor(flow / (NOBODY + 1));
    return {
      from: owners[from] ?? null,
      to: after.owners[flow % (NOBODY + 1)] ?? null,
      slots: count,
      ...(from >= lostFrom ? { lost: true } : {}),
    };
  });
  return flows.toSorted((a, b) => b.slots - a.slots);
}

export function hasLosses({ owners, lostFrom }: SlotMoves): boolean {
  return lostFrom < owners.length;
}

export function packMoves(moves: SlotMoves): PackedMoves {
  const { owners, lostFrom, slots } = moves;
  const packed = deflateSync(new Uint8Array(slots.buffer), { level: 1 }).toString('base64');
  return { owners, ...(hasLosses(moves) ? { lostFrom } : {}), slots: packed };
}

/** Returns undefined for corrupt data. */
export function unpackMoves({ owners, lostFrom, slots }: PackedMoves): SlotMoves | undefined {
  try {
    const bytes = inflateSync(Buffer.from(slots, 'base64'), { maxOutputLength: SLOTS * 2 });
    if (bytes.length !== SLOTS * 2) return undefined;
    const numbers = new Uint16Array(new Uint8Array(bytes).buffer);
    return { owners, lostFrom: lostFrom ?? owners.length, slots: numbers };
  } catch {
    return undefined;
  }
}
