/** Compares tables. Each loop over all slots is a function of its own, for the reason given at `writeSlots`. */
import { NOBODY, assignmentOf, type HandoffTable } from '../../protocol/handoff-table.ts';

/** Returns the run ids of the backup owners of this owner's slots. */
export function backupOwnersOf(table: HandoffTable, owner: string): Set<string> {
  const self = table.members.findIndex(({ incarnation }) => incarnation === owner);
  if (self === -1) return new Set();
  const isSecond = new Uint8Array(NOBODY + 1);
  markSeconds(isSecond, table, self);
  const found = table.members.filter((_, place) => isSecond[place] === 1);
  return new Set(found.map(({ incarnation }) => incarnation));
}

function markSeconds(isSecond: Uint8Array, { owners, seconds }: HandoffTable, owner: number): void {
  for (let slot = 0; slot < owners.length; slot += 1)
    if (owners[slot] === owner) isSecond[seconds[slot] ?? 0] = 1;
}

/** Returns the slots whose term differs. Every change to a slot changes its term. */
export function changedSlots(before: Uint32Array, after: Uint32Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < after.length; at += 1) if (before[at] !== after[at]) found.push(at);
  return found;
}

/** Whether the slot certainly had no living owner before this table. */
export function isUnowned(slot: number, before: HandoffTable | undefined, table: HandoffTable): boolean {
  if (table.epoch === 1) return true;
  if (before?.epoch !== table.epoch - 1) return false;
  const { owner } = assignmentOf(before, slot);
  return owner === undefined || table.gone.has(owner.incarnation);
}
