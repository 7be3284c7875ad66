/**
 * Divides an owner table between two versions of a service. The canary has the slots below a boundary, which only rises,
 * so its share does not depend on the number of instances, and no user goes back. Pure.
 */
import { SLOTS } from '@holdfast/sessions/protocol';
import {
  chooseMove,
  evenShares,
  type MoveConstraints,
  type Ownership,
  type SlotTransfer,
} from './handoff/shares.ts';
import { NOBODY, type OwnerTable } from './owner-table.ts';
import { nextTable } from './tables/member.ts';

export interface SlotSplit {
  readonly boundary: number;
  /** The ids of the new version's instances. */
  readonly newIds: readonly string[];
}

interface Versions {
  readonly boundary: number;
  /** The indexes of the members that may own slots. */
  readonly canary: readonly number[];
  readonly stable: readonly number[];
}

/** Returns the next move towards even shares within each version's slots. The old version stands in for a missing new one. */
export function moveWithinVersions(
  draft: Ownership,
  { boundary, canary, stable }: Versions,
  constraints: MoveConstraints,
): SlotTransfer | undefined {
  const moveIn = (from: number, to: number, able: readonly number[]): SlotTransfer | undefined => {
    if (able.length === 0) return undefined;
    const part = { ...draft, owners: draft.owners.slice().fill(NOBODY, 0, from).fill(NOBODY, to) };
    return chooseMove(part, evenShares(part, able, to - from), constraints);
  };
  return moveIn(0, boundary, canary.length > 0 ? canary : stable) ?? moveIn(boundary, SLOTS, stable);
}

/** Returns the table of a service without handoff, or `previous` if that fits. */
export function splitTable(
  previous: OwnerTable,
  ids: readonly string[],
  { boundary, newIds }: SlotSplit,
): OwnerTable {
  const members = ids.toSorted();
  // One more member holds the slots of former owners, and gives all of them away.
  const former = members.length;
  const places = previous.owners.map((id) => (members.includes(id) ? members.indexOf(id) : former));
  const owners = previous.slots.map((owner) => places[owner] ?? former);
  const draft = { owners, seconds: new Uint16Array(), members: [...members, ''] };
  const { canary = [], stable = [] } = Object.groupBy(members.keys(), (at) =>
    newIds.includes(members[at] ?? '') ? 'canary' : 'stable',
  );
  if (stable.length === 0) return previous;
  const constraints = { givers: [...draft.members.keys()], postponed: new Set<number>() };
  for (;;) {
    const move = moveWithinVersions(draft, { boundary, canary, stable }, constraints);
    if (move === undefined) return nextTable(previous, previous.service, members, owners);
    for (const slot of move.slots) owners[slot] = move.to;
  }
}
