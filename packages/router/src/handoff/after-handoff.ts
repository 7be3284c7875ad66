/**
 * Computes the table that results from a handoff. There are many of these and users wait for each, so only the changed
 * slots are touched unless a member joins or drops out.
 */
import { NOBODY } from '../owner-table.ts';
import type { ReplicatedTable } from './replicated-table.ts';
import { draftOf, tableFromDraft, ownersAt } from './table-draft.ts';
import type { HandoffStep } from './next-change.ts';

type HandoffTarget = Pick<HandoffStep, 'to' | 'as'>;

/**
 * Returns the table after `to` has received these slots' sessions. One member that has all the sessions always remains
 * an owner or backup owner.
 */
export function tableAfterHandoff(
  active: ReplicatedTable,
  given: HandoffTarget,
  slots: readonly number[],
): ReplicatedTable {
  return editedTable(active, given, slots) ?? newTable(active, given, slots);
}

/** Rebuilds the table, which adds new members and drops those without slots. */
function newTable(
  active: ReplicatedTable,
  { to, as }: HandoffTarget,
  slots: readonly number[],
): ReplicatedTable {
  const draft = draftOf(active, [to]);
  const { owners, seconds, members } = draft;
  const taker = members.findIndex(({ incarnation }) => incarnation === to.incarnation);
  for (const slot of slots) [owners[slot], seconds[slot]] = rolesAfter(ownersAt(draft, slot), taker, as);
  return tableFromDraft(active, draft, { service: active.service });
}

function rolesAfter(
  { owner, second }: ReturnType<typeof ownersAt>,
  taker: number,
  as: HandoffTarget['as'],
): [owner: number, second: number] {
  if (as === 'second') return [owner, taker];
  return [taker, second === NOBODY || second === taker ? owner : second];
}

/** Edits a copy of the table. Returns undefined if the set of members changes. */
function editedTable(
  active: ReplicatedTable,
  { to, as }: HandoffTarget,
  slots: readonly number[],
): ReplicatedTable | undefined {
  const taker = active.members.findIndex(({ incarnation }) => incarnation === to.incarnation);
  if (taker === -1) return undefined;
  const epoch = active.epoch + 1;
  const next = {
    ...active,
    epoch,
    // Moving replicas changes no owner, and every copied array brings the next full garbage collection nearer.
    slots: as === 'second' ? active.slots : active.slots.slice(),
    seconds: active.seconds.slice(),
    terms: active.terms.slice(),
    ownerSince: as === 'second' ? active.ownerSince : active.ownerSince.slice(),
    secondSince: active.secondSince.slice(),
  };
  const before = new Set<number>();
  const { slots: owners, seconds, ownerSince, secondSince } = active;
  for (const slot of slots) {
    const owner = owners[slot] ?? NOBODY;
    const second = seconds[slot] ?? NOBODY;
    const since = (place: number): number => {
      if (place === NOBODY) return 0;
      if (place === owner) return ownerSince[slot] ?? 0;
      return place === second ? (secondSince[slot] ?? 0) : epoch;
    };
    const [newOwner, newSecond] = rolesAfter({ owner, second }, taker, as);
    before.add(owner).add(second);
    if (newOwner === owner && newSecond === second) continue;
    next.slots[slot] = newOwner;
    next.seconds[slot] = newSecond;
    next.terms[slot] = epoch;
    next.ownerSince[slot] = since(newOwner);
    next.secondSince[slot] = since(newSecond);
  }
  const isNamed = (place: number): boolean =>
    place === NOBODY || next.slots.includes(place) || next.seconds.includes(place);
  return [...before].every(isNamed) ? next : undefined;
}

/** Returns a table without owners, for when the application shuts down and its sessions end. */
export function unownedTable(active: ReplicatedTable): ReplicatedTable {
  return tableFromDraft(active, draftOf(undefined, []), { service: active.service });
}
