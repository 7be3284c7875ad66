/**
 * Computes each instance's share of the slots, and the moves that reach it. As with the `steady` table, each ends up
 * with its exact share rounded up or down, and no slot moves unnecessarily. Members are identified by their index in a
 * draft.
 */
import { SLOTS } from '@holdfast/sessions/protocol';
import { assignFreeSlots, slotsOfShortestRanges, rangesOf } from '../tables/range-assignment.ts';
import type { TableDraft } from './table-draft.ts';

export interface Ownership extends Pick<TableDraft, 'owners' | 'seconds'> {
  readonly members: readonly unknown[];
}

/** Returns the number of slots that each member should own. It is 0 for members that are not in `able`. */
export function evenShares(
  { owners, members }: Ownership,
  able: readonly number[],
  slots: number = SLOTS,
): Uint32Array {
  const counts = countsOf(owners, members.length);
  const shares = new Uint32Array(members.length);
  const spare = slots % able.length;
  // The members that own the most keep the remainder, so that rounding moves nothing.
  able
    .toSorted((a, b) => (counts[b] ?? 0) - (counts[a] ?? 0))
    .forEach((place, rank) => (shares[place] = Math.floor(slots / able.length) + (rank < spare ? 1 : 0)));
  return shares;
}

/** Assigns unowned slots to the members that own the fewest. */
export function fill(owners: Uint16Array, able: readonly number[], empty: readonly number[]): void {
  if (able.length === 0) return;
  const places = Math.max(...able) + 1;
  const counts = countsOf(owners, places);
  const room = new Uint32Array(places);
  let level = Math.min(...able.map((place) => counts[place] ?? 0));
  for (let left = empty.length; left > 0; level += 1) {
    for (const place of able.filter((each) => (counts[each] ?? 0) <= level).slice(0, left)) {
      counts[place] = level + 1;
      room[place] = (room[place] ?? 0) + 1;
      left -= 1;
    }
  }
  assignFreeSlots(owners, rangesOf(empty), room);
}

export interface MoveConstraints {
  /** The indexes of the members that can be asked to hand slots off. */
  readonly givers: readonly number[];
  readonly postponed: ReadonlySet<number>;
}

export interface SlotTransfer {
  readonly from: number;
  readonly to: number;
  /** At least one slot, in ascending order. */
  readonly slots: readonly number[];
}

/** Returns the next move, from the member with the largest surplus to the one with the largest deficit. */
export function chooseMove(
  draft: Ownership,
  shares: Uint32Array,
  choice: MoveConstraints,
): SlotTransfer | undefined {
  const counts = countsOf(draft.owners, draft.members.length);
  const surplus = (place: number): number => (counts[place] ?? 0) - (shares[place] ?? 0);
  const taker = [...shares.keys()].reduce((a, b) => (surplus(b) < surplus(a) ? b : a), 0);
  const room = -surplus(taker);
  if (room <= 0) return undefined;
  const { givers, postponed } = choice;
  const ordered = givers.filter((place) => surplus(place) > 0).toSorted((a, b) => surplus(b) - surplus(a));
  for (const from of ordered) {
    const slots = slotsToMove(draft, { from, to: taker, postponed }, Math.min(room, surplus(from)));
    if (slots.length > 0) return { from, to: taker, slots };
  }
  return undefined;
}

/** Prefers slots whose replica is not on the target, because those keep their backup owner. */
function slotsToMove(
  { owners, seconds }: Ownership,
  { from, to, postponed }: { from: number; to: number; postponed: ReadonlySet<number> },
  count: number,
): number[] {
  const better: number[] = [];
  const worse: number[] = [];
  for (let slot = 0; slot < owners.length; slot += 1) {
    if (owners[slot] !== from || postponed.has(slot)) continue;
    (seconds[slot] === to ? worse : better).push(slot);
  }
  const chosen = [
    ...slotsOfShortestRanges(better, count),
    ...slotsOfShortestRanges(worse, count - better.length),
  ];
  return chosen.toSorted((a, b) => a - b);
}

/** Returns the number of slots that each member owns. */
export function countsOf(owners: Uint16Array, places: number): Uint32Array {
  const counts = new Uint32Array(places);
  // Owners from `places` on, such as `NOBODY`, are not counted.
  for (let from = 0, to = 0; from < owners.length; from = to) {
    const owner = owners[from] ?? 0;
    while (to < owners.length && owners[to] === owner) to += 1;
    if (owner < places) counts[owner] = (counts[owner] ?? 0) + to - from;
  }
  return counts;
}
