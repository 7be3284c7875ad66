/**
 * Chooses the backup owners. An owner's slots are backed up in other zones, or failing that on other nodes, so that
 * losing a zone or node loses no session. Among those candidates they are spread evenly, so that the load of any failed
 * instance is shared equally.
 */
import { NOBODY } from '../owner-table.ts';
import type { SlotRange } from '../slot-range.ts';
import type { TableDraft } from './table-draft.ts';
import type { InstancePlacement } from './handoff-state.ts';

/** Consecutive slots with the same owner and backup owner. Slots move in ranges, so there are far fewer runs than slots. */
interface Run extends SlotRange {
  readonly owner: number;
  readonly second: number;
}

/** Where the replicas of one owner's slots may go. */
interface Quota {
  /** The targets, in the order in which they are filled. */
  readonly takers: number[];
  /** How many more replicas each may get, by member index. */
  readonly room: number[];
}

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
  const runs = runsOf(owners, seconds);
  const held = replicaCounts(runs, members.length);
  const quotas = members.map((): Quota => ({ takers: [], room: [] }));
  const owning = [...held.keys()]
    .filter((owner) => held[owner]?.some((count) => count > 0))
    .toSorted((a, b) => ((members[a]?.id ?? '') < (members[b]?.id ?? '') ? -1 : 1));
  owning.forEach((owner, position) => {
    const others = apartFrom(owner, candidates, places);
    if (others.length === 0) return;
    // The candidate whose share is rounded up rotates from owner to owner, so that the totals stay even.
    const first = position % others.length;
    const takers = [...others.slice(first), ...others.slice(0, first)];
    quotas[owner] = { takers, room: roomOf(held[owner] ?? [], takers) };
  });
  const best = seconds.slice();
  for (const slot of slotsOverQuota(runs, quotas)) best[slot] = takeRoom(quotas[owners[slot] ?? NOBODY]);
  return best;
}

/** Returns the candidates in other zones, or else those on other nodes, or else all others. */
function apartFrom(
  owner: number,
  candidates: readonly number[],
  places: readonly InstancePlacement[],
): readonly number[] {
  const all = candidates.filter((index) => index !== owner);
  const { isNewVersion, formatVersion = 0, zone, node } = places[owner] ?? {};
  // An old instance could not serve a canary's sessions of a newer format after a crash.
  const readers = isNewVersion
    ? all.filter((index) => (places[index]?.formatVersion ?? Infinity) >= formatVersion)
    : all;
  const proven = readers.filter((index) => places[index]?.isNewVersion !== true);
  const others = [proven, readers].find((found) => found.length > 0) ?? all;
  const inOtherZones = others.filter((index) => places[index]?.zone !== zone);
  if (inOtherZones.length > 0) return inOtherZones;
  const onOtherNodes = others.filter((index) => places[index]?.node !== node);
  return onOtherNodes.length > 0 ? onOtherNodes : others;
}

function runsOf(owners: Uint16Array, seconds: Uint16Array): Run[] {
  const runs: Run[] = [];
  for (let from = 0, to = 0; from < owners.length; from = to) {
    const owner = owners[from] ?? 0;
    const second = seconds[from] ?? 0;
    while (to < owners.length && owners[to] === owner && seconds[to] === second) to += 1;
    runs.push({ owner, second, from, to });
  }
  return runs;
}

/** Counts the slots by owner and backup owner. The last column counts those without a backup owner. */
function replicaCounts(runs: readonly Run[], members: number): number[][] {
  const zeros = Array.from({ length: members + 1 }, () => 0);
  const counts = Array.from({ length: members }, () => zeros.slice());
  for (const { owner, second, from, to } of runs) {
    const row = counts[owner];
    const column = Math.min(second, members);
    if (row !== undefined) row[column] = (row[column] ?? 0) + to - from;
  }
  return counts;
}

/** Returns each target's share, by member index. The remainder goes to those that already hold the most. */
function roomOf(held: readonly number[], takers: readonly number[]): number[] {
  const slots = held.reduce((sum, count) => sum + count);
  const share = Math.floor(slots / takers.length);
  const spare = slots % takers.length;
  // Most owners are balanced already, and sorting for each would take most of a plan's time.
  const above = takers.filter((taker) => held[taker] === share + 1).length;
  if (above === spare && takers.every((taker) => (held[taker] ?? 0) >= share)) return held.slice();
  const room = held.slice().fill(0);
  takers
    .toSorted((a, b) => (held[b] ?? 0) - (held[a] ?? 0))
    .forEach((taker, rank) => (room[taker] = share + (rank < spare ? 1 : 0)));
  return room;
}

/** Lets each backup owner keep its replicas up to its share, which uses up that room, and returns the other slots. */
function slotsOverQuota(runs: readonly Run[], quotas: readonly Quota[]): number[] {
  const over: number[] = [];
  for (const { owner, second, from, to } of runs) {
    const room = quotas[owner]?.room ?? [];
    const left = room[second] ?? 0;
    if (left > 0) room[second] = Math.max(0, left - (to - from));
    for (let slot = from + left; slot < to; slot += 1) over.push(slot);
  }
  return over;
}

/** Gives one replica to the first target that has room, and returns that target or `NOBODY`. */
function takeRoom({ takers, room }: Quota = { takers: [], room: [] }): number {
  while (room[takers[0] ?? NOBODY] === 0) takers.shift();
  const taker = takers[0];
  if (taker === undefined) return NOBODY;
  room[taker] = (room[taker] ?? 0) - 1;
  return taker;
}
