/**
 * Releases and assigns slots in ranges. A router covers a range with a few prefixes, so its maps stay small and fit
 * into the CPU cache, which halves the cost of a lookup compared with a map of all slots. Users are not affected,
 * because a hash assigns them to slots.
 */
import { NOBODY } from '../owner-table.ts';
import { slotsOf, type SlotRange } from '../slot-range.ts';

/**
 * Picks `count` of these ascending slots, or all if there are no more. It takes the shortest ranges, so that few ranges
 * remain, and the tail of the last one.
 */
export function slotsOfShortestRanges(slots: readonly number[], count: number): number[] {
  return count >= slots.length ? [...slots] : slotsOf(shortestRanges(rangesOf(slots), count));
}

/** Like `slotsOfShortestRanges`, for slots that are given as ranges. */
export function shortestRanges(stretches: readonly SlotRange[], count: number): SlotRange[] {
  const taken: SlotRange[] = [];
  let rest = count;
  for (const { from, to } of stretches.toSorted((a, b) => a.to - a.from - (b.to - b.from))) {
    if (rest <= 0) break;
    taken.push({ from: Math.max(from, to - rest), to });
    rest -= to - from;
  }
  return taken;
}

/** @param slots in ascending order */
export function rangesOf(slots: readonly number[]): SlotRange[] {
  const found: { readonly from: number; to: number }[] = [];
  for (const slot of slots) {
    const last = found.at(-1);
    if (last?.to === slot) last.to += 1;
    else found.push({ from: slot, to: slot + 1 });
  }
  return found;
}

/**
 * Assigns the ascending `free` ranges to owners that have room: preferably the owner of the preceding slot, and
 * otherwise the first one with room.
 * @param room the number of slots that each owner may get; it is decremented
 */
export function assignFreeSlots(slots: Uint16Array, free: readonly SlotRange[], room: Uint32Array): void {
  let next = 0;
  for (const { from, to } of free)
    for (let slot = from; slot < to;) {
      while (room[next] === 0) next += 1;
      const neighbour = slots[slot - 1] ?? NOBODY;
      const owner = (room[neighbour] ?? 0) > 0 ? neighbour : next;
      const left = room[owner];
      if (left === undefined) return;
      const given = Math.min(left, to - slot);
      slots.fill(owner, slot, slot + given);
      room[owner] = left - given;
      slot += given;
    }
}
