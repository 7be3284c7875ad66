/**
 * The `maglev` table. Each member has a preference order over all slots, and the members take turns claiming their
 * first free one (Eisenbud and others, "Maglev: A Fast and Reliable Software Network Load Balancer", NSDI 2016, section
 * 3.4, pseudocode 1). It has 65,537 entries, as in the paper.
 *
 * Details that the paper leaves open follow Envoy (`maglev_lb.cc`), so the same names and weights give the same table.
 * Members take turns in name order, offset and skip are the XXH64 of the name with seeds 0 and 1, and a member's turns
 * are proportional to its weight relative to the largest.
 */
import { SLOTS } from '@holdfast/sessions/protocol';
import { NOBODY, type OwnerTable } from '../owner-table.ts';
import { nextTable, inOrder, type WeightedMember } from './member.ts';
import { xxh64 } from './xxh64.ts';

/** The start and step of a member's preference order, and its weight. */
export interface Preference {
  readonly offset: number;
  readonly skip: number;
  readonly weight: number;
}

/** A `MakeTable` whose result does not depend on earlier tables. */
export function maglevTable(
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
): OwnerTable {
  const ordered = inOrder(members);
  const slots = populate(
    ordered.map((member) => preferenceOf(member, SLOTS)),
    SLOTS,
  );
  const owners = ordered.map(({ id }) => id);
  return nextTable(previous, service, owners, slots);
}

/** @param size the number of slots, which must be prime */
export function preferenceOf({ id, weight }: WeightedMember, size: number): Preference {
  const name = Buffer.from(id, 'utf8');
  return {
    offset: Number(xxh64(name, 0n) % BigInt(size)),
    skip: Number(xxh64(name, 1n) % BigInt(size - 1)) + 1,
    weight,
  };
}

/** Returns the index of the preference that claimed each slot, or `NOBODY` if there are no preferences. */
export function populate(preferences: readonly Preference[], size: number): Uint16Array {
  const slots = new Uint16Array(size).fill(NOBODY);
  const takers = preferences.map(({ offset, skip, weight }) => ({ place: offset, skip, weight, due: 0 }));
  const greatest = Math.max(...preferences.map(({ weight }) => weight));
  let free = size;
  for (let turn = 1; free > 0 && takers.length > 0; turn += 1) {
    for (const [index, taker] of takers.entries()) {
      if (free === 0 || turn * taker.weight < taker.due) continue;
      taker.due += greatest;
      while (slots[taker.place] !== NOBODY) taker.place = (taker.place + taker.skip) % size;
      slots[taker.place] = index;
      free -= 1;
    }
  }
  return slots;
}
