/**
 * The common parts of all owner table algorithms: weighted members in id order, and the rule for epochs. An algorithm
 * is a function from the members (and, for `steady`, the active table) to 65,537 slots. The order in which members are
 * given never matters.
 */
import { movedSlots, NOBODY, type OwnerTable } from '../owner-table.ts';

/** The largest weight of a member. */
export const MAX_WEIGHT = 100;

/** An instance that may own slots. */
export interface WeightedMember {
  readonly id: string;
  /** An integer from 1 to 100. A member's share of the slots is its weight divided by the sum of all weights. */
  readonly weight: number;
}

/**
 * Builds the table for `members`, one epoch after `previous`, or returns `previous` itself if nothing changes. Every
 * slot gets an owner unless there are no members.
 * @throws RangeError when there are too many members, or a weight is out of bounds
 */
export type MakeTable = (
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
) => OwnerTable;

/** Returns members with equal weights. */
export function equallyWeighted(ids: readonly string[]): WeightedMember[] {
  return ids.map((id) => ({ id, weight: 1 }));
}

/**
 * Returns the members in id order, without duplicates.
 * @throws RangeError like `MakeTable`
 */
export function inOrder(members: readonly WeightedMember[]): WeightedMember[] {
  const byId = new Map<string, WeightedMember>();
  for (const member of members) {
    const { id, weight } = member;
    if (!Number.isInteger(weight) || weight < 1 || weight > MAX_WEIGHT)
      throw new RangeError(`the weight of ${id} is ${weight}, not a whole number from 1 to ${MAX_WEIGHT}`);
    if ((byId.get(id)?.weight ?? weight) !== weight) throw new RangeError(`${id} is given with two weights`);
    byId.set(id, member);
  }
  if (byId.size >= NOBODY) throw new RangeError(`an owner table has room for ${NOBODY - 1} instances`);
  return [...byId.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/** Returns the successor of `previous` with these slots, or `previous` itself if they are equal. */
export function nextTable(
  previous: OwnerTable | undefined,
  service: string,
  owners: readonly string[],
  slots: Uint16Array,
): OwnerTable {
  const next: OwnerTable = { service, epoch: (previous?.epoch ?? 0) + 1, owners, slots };
  return previous !== undefined && isSame(previous, next) ? previous : next;
}

function isSame(before: OwnerTable, after: OwnerTable): boolean {
  const owners = new Set(before.owners);
  return (
    owners.size === after.owners.length &&
    after.owners.every((owner) => owners.has(owner)) &&
    movedSlots(before, after) === 0
  );
}
