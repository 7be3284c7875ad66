/**
 * The `rendezvous` table. Every member has a score for every slot, and the highest score owns it ("highest random
 * weight", Thaler and Ravishankar, "A Name-Based Mapping Scheme for Rendezvous", 1996). When an owner is removed, the
 * second highest gets the slot. Weights use the logarithmic method (Schindelhauer and Schomaker, "Weighted Distributed
 * Hash Tables", SPAA 2005): the score is -weight / ln(u), where u is uniform in (0, 1) and depends only on the member
 * and the slot.
 *
 * Slots are scored, not user keys. 1,000 members have 65 million scores, so u comes from mixing two 32-bit words, and
 * members of equal weight are compared by u itself, which gives the same order. Only the best of each weight costs a
 * logarithm. If a slot's owner in the active table is still a member, no earlier member can beat it, so it is only
 * compared with members that are new or reweighted. The result equals a table built from scratch.
 */
import { SLOTS } from '@holdfast/sessions/protocol';
import { NOBODY, type OwnerTable } from '../owner-table.ts';
import { nextTable, inOrder, type WeightedMember } from './member.ts';
import { xxh64 } from './xxh64.ts';

/** The members with one weight, in id order: their indexes in the table, and the 64-bit hashes of their names. */
interface WeightClass {
  readonly weight: number;
  readonly indexes: Uint16Array;
  readonly low: Int32Array;
  readonly high: Int32Array;
}

/** A `MakeTable` whose result does not depend on earlier tables. */
export function rendezvousTable(
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
): OwnerTable {
  const ordered = inOrder(members);
  const known = previous?.kind === 'rendezvous' ? previous : undefined;
  const owners = ordered.map(({ id }) => id);
  const table = nextTable(known, service, owners, slotsOf(ordered, known));
  return table === known
    ? known
    : { ...table, ...kindAndWeights(ordered), epoch: (previous?.epoch ?? 0) + 1 };
}

/** @param known the active table, if it is also a rendezvous table */
function slotsOf(members: readonly WeightedMember[], known: OwnerTable | undefined): Uint16Array {
  const slots = new Uint16Array(SLOTS).fill(NOBODY);
  if (members.length === 0) return slots;
  const kept = keptOwners(known, members);
  const stayed = new Set(kept);
  const indexes = [...members.keys()];
  const all = weightClasses(members, indexes);
  const newcomers = weightClasses(
    members,
    indexes.filter((index) => !stayed.has(index)),
  );
  const rivals = indexes.map((index) => [...weightClasses(members, [index]), ...newcomers]);
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const owner = kept[known?.slots[slot] ?? NOBODY] ?? NOBODY;
    slots[slot] = bestOf(rivals[owner] ?? all, mixed(slot));
  }
  return slots;
}

/** Returns what the next table needs to know besides the owners. */
function kindAndWeights(members: readonly WeightedMember[]): Pick<OwnerTable, 'kind' | 'weights'> {
  const weights = members.map(({ weight }) => weight);
  return { kind: 'rendezvous', ...(weights.every((weight) => weight === 1) ? {} : { weights }) };
}

/** Maps each owner index of the active table to its new index, or to `NOBODY` if it was removed or reweighted. */
function keptOwners(table: OwnerTable | undefined, members: readonly WeightedMember[]): number[] {
  const indexes = new Map(members.map(({ id }, index) => [id, index]));
  return (table?.owners ?? []).map((id, place) => {
    const index = indexes.get(id) ?? NOBODY;
    return members[index]?.weight === (table?.weights?.[place] ?? 1) ? index : NOBODY;
  });
}

/** Groups members by weight, largest first. */
function weightClasses(members: readonly WeightedMember[], indexes: readonly number[]): WeightClass[] {
  const byWeight = Map.groupBy(indexes, (index) => members[index]?.weight ?? 1);
  return [...byWeight]
    .toSorted(([a], [b]) => b - a)
    .map(([weight, alike]) => weightClass(members, alike, weight));
}

function weightClass(
  members: readonly WeightedMember[],
  alike: readonly number[],
  weight: number,
): WeightClass {
  const indexes = Uint16Array.from(alike);
  const names = Array.from(indexes, (index) => xxh64(Buffer.from(members[index]?.id ?? '', 'utf8'), 0n));
  return {
    weight,
    indexes,
    low: Int32Array.from(names, (name) => Number(BigInt.asIntN(32, name))),
    high: Int32Array.from(names, (name) => Number(BigInt.asIntN(32, name >> 32n))),
  };
}

/** Returns the index of the member with the highest score. The first one wins a tie. */
function bestOf(classes: readonly WeightClass[], slot: number): number {
  let owner = NOBODY;
  let highest = 0;
  for (const { weight, indexes, low, high } of classes) {
    const best = placeOfBest(low, high, slot);
    const index = indexes[best] ?? NOBODY;
    if (classes.length === 1) return index;
    const u = (draw(slot, low[best] ?? 0, high[best] ?? 0) + 2 ** 31 + 0.5) / 2 ** 32;
    // -ln(u) is greater than 1 - u, so this is an upper bound of the score.
    if (weight / (1 - u) < highest) continue;
    const score = -weight / Math.log(u);
    if (score < highest || (score === highest && index > owner)) continue;
    owner = index;
    highest = score;
  }
  return owner;
}

function placeOfBest(low: Int32Array, high: Int32Array, slot: number): number {
  let best = 0;
  let highest = -(2 ** 31);
  for (let place = 0; place < low.length; place += 1) {
    const drawn = draw(slot, low[place] ?? 0, high[place] ?? 0);
    if (drawn > highest) {
      highest = drawn;
      best = place;
    }
  }
  return best;
}

/** The `lowbias32` mixer (Wellons, "Prospecting for Hash Functions", 2018), as a signed number. */
function mixed(word: number): number {
  return draw(word, 0, 0);
}

/** Applies the same mixer to `slot` and a name's hash. The second word is added halfway, so that all 64 bits count. */
function draw(slot: number, low: number, high: number): number {
  let word = slot ^ low;
  word = (Math.imul(word ^ (word >>> 16), 0x7feb352d) + high) | 0;
  word = Math.imul(word ^ (word >>> 15), 0x846ca68b);
  return word ^ (word >>> 16);
}
