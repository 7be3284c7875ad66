/**
 * The owner table of a service that hands sessions over. Besides its owner a slot has a second owner, who has a
 * copy of the slot's sessions, a term, and for both the epoch from which on they have been members; by these
 * whoever is told about a slot knows what is newer (docs/session-handoff.md). Members are told apart by incarnation:
 * one that started again has forgotten everything, whatever its id.
 */
import type { Member, ToldTable } from '../../protocol/told-table.ts';
import type { OwnerTable } from '../owner-table.ts';

export interface CopiedTable extends OwnerTable {
  /** Everyone the table names, in the order of `owners`, which has their ids. */
  readonly members: readonly Member[];
  /** Incarnations that are known to have ended, the latest last. */
  readonly gone: readonly string[];
  /** Per slot the index of who has the copy, or `NOBODY`. Not to be written to, as all that follow. */
  readonly seconds: Uint16Array;
  /** Per slot the epoch in which owner or second owner last changed. */
  readonly terms: Uint32Array;
  /** Per slot the epoch from which on the owner has been one of the two without a break; 0 for nobody. */
  readonly ownerSince: Uint32Array;
  readonly secondSince: Uint32Array;
}

export function isCopied(table: OwnerTable | undefined): table is CopiedTable {
  return table !== undefined && 'seconds' in table;
}

/** The table as instances know it. */
export function toldTable({ slots, gone, ...table }: CopiedTable): ToldTable {
  return { ...table, owners: slots, gone: new Set(gone) };
}

/** The same the other way round. */
export function copiedTable({ owners, gone, ...table }: ToldTable): CopiedTable {
  return { ...table, owners: table.members.map(({ id }) => id), slots: owners, gone: [...gone] };
}
