/** Returns the run ids of a slot's owner and backup owner. */
import type { ReplicatedTable } from '../src/handoff/replicated-table.ts';
import { NOBODY } from '../src/owner-table.ts';

export interface Assignment {
  readonly owner: string | undefined;
  readonly second: string | undefined;
}

export function assignmentOf(table: ReplicatedTable, slot: number): Assignment {
  return {
    owner: table.members[table.slots[slot] ?? NOBODY]?.incarnation,
    second: table.members[table.seconds[slot] ?? NOBODY]?.incarnation,
  };
}
