/**
 * Slots are given away and dealt out in stretches, slots that follow each other. A router names the owner of
 * a stretch by a few prefixes, so that its maps stay small and fit the processor's caches, by which a lookup costs half of
 * what it costs in a map of all slots. Users notice nothing: a hash says to which slot they belong.
 */
import { NOBODY } from '../owner-table.ts';
import { slotsOf, type Stretch } from '../stretch.ts';

/**
 * So many of these slots (ascending): the shortest stretches, so that few are left, and of the last of them its end.
 * All, if there are no more.
 */
export function shortestStretches(slots: readonly number[], count: number): number[] {
  return count >= slots.length ? [...slots] : slotsOf(shortest(stretchesOf(slots), count));
}

/** As `shortestStretches`, of whole stretches. */
export function shortest(stretches: readonly Stretch[], count: number): Stretch[] {
  const taken: Stretch[] = [];
  let rest = count;
  for (const { from, to } of stretches.toSorted((a, b) => a.to - a.from - (b.to - b.from))) {
    if (rest <= 0) break;
    taken.push({ from: Math.max(from, to - rest), to });
    rest -= to - from;
  }
  return taken;
}

/** @param slots ascending */
export function stretchesOf(slots: readonly number[]): Stretch[] {
  const found: { readonly from: number; to: number }[] = [];
  for (const slot of slots) {
    const last = found.at(-1);
    if (last?.to === slot) last.to += 1;
    else found.push({ from: slot, to: slot + 1 });
  }
  return found;
}

/**
 * Gives `free` slots (ascending) to owners that have room left: to the owner of the slot before, else to the first that
 * has any.
 * @param room by owner how many slots it may be given; is used up
 */
export function dealOut(slots: Uint16Array, free: readonly Stretch[], room: Uint32Array): void {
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
