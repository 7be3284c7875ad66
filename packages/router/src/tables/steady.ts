/**
 * The `steady` table. It starts from the active table and moves as few slots as possible. Afterwards each member has
 * its exact share, rounded up or down, and no other way to reach such shares moves fewer slots.
 *
 * The method automates how Redis Cluster and Couchbase rebalance slots: slots without a usable owner, and each member's
 * surplus, go to the members below their share. Shares are rounded up first for the members that would otherwise lose a
 * slot, which minimizes moves, and then by largest remainder, as in Hamilton's apportionment method.
 */
import { SLOTS } from '@holdfast/sessions/protocol';
import { NOBODY, slotCounts, type OwnerTable } from '../owner-table.ts';
import { eachRange, type SlotRange } from '../slot-range.ts';
import { nextTable, inOrder, type WeightedMember } from './member.ts';
import { assignFreeSlots, shortestRanges } from './range-assignment.ts';

/** The only `MakeTable` whose result depends on `previous`. */
export function steadyTable(
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
): OwnerTable {
  const ordered = inOrder(members);
  const owners = ordered.map(({ id }) => id);
  const slots = keptSlots(previous, owners);
  const counts = slotCounts({ owners, slots });
  const shares = sharesOf(ordered, counts);
  freeSurplus(slots, counts, shares);
  const room = shares.map((share, owner) => Math.max(0, share - (counts[owner] ?? 0)));
  assignFreeSlots(slots, freeSlots(slots), room);
  return nextTable(previous, service, owners, slots);
}

/** Returns the active slots as indexes into the new owners, with `NOBODY` where the owner is no longer a member. */
function keptSlots(previous: OwnerTable | undefined, owners: readonly string[]): Uint16Array {
  const slots = new Uint16Array(SLOTS).fill(NOBODY);
  if (previous === undefined) return slots;
  const place = new Map(owners.map((owner, index) => [owner, index]));
  const translated = previous.owners.map((owner) => place.get(owner) ?? NOBODY);
  eachRange(previous.slots, (owner, from, to) => slots.fill(translated[owner] ?? NOBODY, from, to));
  return slots;
}

/** Returns each member's number of slots, as integers that add up to the total. */
function sharesOf(members: readonly WeightedMember[], counts: readonly number[]): Uint32Array {
  const sum = members.reduce((total, { weight }) => total + weight, 0);
  const shares = Uint32Array.from(members, ({ weight }) => Math.floor((SLOTS * weight) / sum));
  const rest = shares.reduce((left, share) => left - share, SLOTS);
  const roundedUp = members
    .map(({ weight }, index) => {
      const keepsOneMore = (counts[index] ?? 0) > (shares[index] ?? 0);
      return { index, keepsOneMore, remainder: (SLOTS * weight) % sum };
    })
    .filter(({ remainder }) => remainder > 0)
    .toSorted(
      (a, b) =>
        Number(b.keepsOneMore) - Number(a.keepsOneMore) || b.remainder - a.remainder || a.index - b.index,
    )
    .slice(0, rest);
  for (const { index } of roundedUp) shares[index] = (shares[index] ?? 0) + 1;
  return shares;
}

/** Frees each member's surplus slots. */
function freeSurplus(slots: Uint16Array, counts: readonly number[], shares: Uint32Array): void {
  const surplus = Array.from(counts, (count, owner) => count - (shares[owner] ?? 0));
  if (surplus.every((count) => count <= 0)) return;
  const held = surplus.map((): SlotRange[] => []);
  eachRange(slots, (owner, from, to) => held[owner]?.push({ from, to }));
  surplus.forEach((count, owner) => {
    for (const { from, to } of shortestRanges(held[owner] ?? [], count)) slots.fill(NOBODY, from, to);
  });
}

function freeSlots(slots: Uint16Array): SlotRange[] {
  const free: SlotRange[] = [];
  eachRange(slots, (owner, from, to) => {
    if (owner === NOBODY) free.push({ from, to });
  });
  return free;
}
