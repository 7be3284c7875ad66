/**
 * Chooses the backup owners. An owner's slots are backed up in other zones, or failing that on other nodes, so that
 * losing a zone or node loses no session. Among those candidates they are spread evenly, so that the load of any failed
 * instance is shared equally.
 */
import { NOBODY } from '../owner-table.ts';
import { SLOTS } from '../../protocol/slot.ts';
import type { TableDraft } from './table-draft.ts';
import type { InstancePlacement } from './handoff-state.ts';

/**
 * Returns the best backup owner of every slot, as an index into the draft's members or `NOBODY`. Within each owner's
 * slots, as few replicas as possible move.
 * @param candidates the indexes of the possible backup owners, in id order
 * @param places the node and zone of each member, by index
 */
export function bestBackupOwners(
  { owners, seconds, members }: TableDraft,
  candidates: readonly number[],
  places: readonly InstancePlacement[],
): Uint16Array {
  const best = new Uint16Array(SLOTS).fill(NOBODY);
  const slotsOf = members.map((): number[] => []);
  for (let slot = 0; slot < SLOTS; slot += 1) slotsOf[owners[slot] ?? NOBODY]?.push(slot);
  const owning = [...slotsOf.keys()]
    .filter((owner) => slotsOf[owner]?.length !== 0)
    .toSorted((a, b) => ((members[a]?.id ?? '') < (members[b]?.id ?? '') ? -1 : 1));
  owning.forEach((owner, turn) => {
    const others = apartFrom(owner, candidates, places);
    if (others.length === 0) return;
    // The candidate whose share is rounded up rotates from owner to owner, so that the totals stay even.
    const first = turn % others.length;
    const takers = [...others.slice(first), ...others.slice(0, first)];
    spread(slotsOf[owner] ?? [], takers, { seconds, best });
  });
  return best;
}

/** Returns the candidates in other zones, or else those on other nodes, or else all others. */
function apartFrom(
  owner: number,
  candidates: readonly number[],
  places: readonly InstancePlacement[],
): readonly number[] {
  const all = candidates.filter((index) => index !== owner);
  const { isCanary, formatVersion = 0 } = places[owner] ?? {};
  // An old instance could not serve a canary's sessions of a newer format after a crash.
  const readers = isCanary
    ? all.filter((index) => (places[index]?.formatVersion ?? Infinity) >= formatVersion)
    : all;
  const proven = readers.filter((index) => places[index]?.isCanary !== true);
  const others = [proven, readers].find((found) => found.length > 0) ?? all;
  const apart = (['zone', 'node'] as const)
    .map((what) => others.filter((index) => places[index]?.[what] !== places[owner]?.[what]))
    .find((found) => found.length > 0);
  return apart ?? others;
}

/** Distributes slots so that the targets differ by at most one. A target keeps its current slots up to its share. */
function spread(
  slots: readonly number[],
  takers: readonly number[],
  { seconds, best }: { readonly seconds: Uint16Array; readonly best: Uint16Array },
): void {
  const room = roomOf(slots, takers, seconds);
  const left: number[] = [];
  for (const slot of slots) {
    const present = seconds[slot] ?? NOBODY;
    if ((room[present] ?? 0) > 0) take(slot, present);
    else left.push(slot);
  }
  let next = 0;
  for (const slot of left) {
    while (room[takers[next] ?? NOBODY] === 0) next += 1;
    take(slot, takers[next] ?? NOBODY);
  }

  function take(slot: number, taker: number): void {
    best[slot] = taker;
    room[taker] = (room[taker] ?? 0) - 1;
  }
}

/** Returns each target's share, by member index. The remainder goes to those that already hold the most. */
function roomOf(slots: readonly number[], takers: readonly number[], seconds: Uint16Array): Uint32Array {
  const held = new Uint32Array(NOBODY + 1);
  for (const slot of slots) {
    const present = seconds[slot] ?? NOBODY;
    held[present] = (held[present] ?? 0) + 1;
  }
  const share = Math.floor(slots.length / takers.length);
  const spare = slots.length % takers.length;
  const room = new Uint32Array(NOBODY + 1);
  takers
    .toSorted((a, b) => (held[b] ?? 0) - (held[a] ?? 0))
    .forEach((taker, rank) => (room[taker] = share + (rank < spare ? 1 : 0)));
  return room;
}
