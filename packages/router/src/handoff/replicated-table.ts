/**
 * The owner table of a service with handoff. Besides its owner, each slot has a backup owner that holds a replica of
 * its sessions, a term, and the epoch since which each of the two has held the slot. These let an instance tell which
 * information about a slot is newer (docs/internals/session-handoff-protocol.md). Members are identified by run id, because a restarted instance
 * has lost all its sessions even though it keeps its id.
 */
import type { HandoffTable, Member } from '@holdfast/sessions/protocol';
import type { OwnerTable } from '../owner-table.ts';

export interface ReplicatedTable extends OwnerTable {
  /** All members, in the same order as their ids in `owners`. */
  readonly members: readonly Member[];
  /** The run ids that are known to have exited, oldest first. */
  readonly gone: readonly string[];
  /** For each slot, the index of its backup owner, or `NOBODY`. This array and those below must not be modified. */
  readonly seconds: Uint16Array;
  /** For each slot, the epoch in which its owner or backup owner last changed. */
  readonly terms: Uint32Array;
  /**
   * For each slot, the epoch since which its owner has continuously been its owner or backup owner. It is 0 without an
   * owner.
   */
  readonly ownerSince: Uint32Array;
  readonly secondSince: Uint32Array;
}

export function isReplicated(table: OwnerTable | undefined): table is ReplicatedTable {
  return table !== undefined && 'seconds' in table;
}

/** Converts a table to the form that instances receive. */
export function toWireTable({ slots, gone, ...table }: ReplicatedTable): HandoffTable {
  return { ...table, owners: slots, gone: new Set(gone) };
}

/** Converts a table from the form that instances receive. */
export function fromWireTable({ owners, gone, ...table }: HandoffTable): ReplicatedTable {
  return { ...table, owners: table.members.map(({ id }) => id), slots: owners, gone: [...gone] };
}
