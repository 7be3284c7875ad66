/** The four owner table algorithms, by their names in the file. */
import { defined } from '@holdfast/base';
import type { TableKind } from '../options.ts';
import type { OwnerTable } from '../owner-table.ts';
import { maglevTable } from './maglev.ts';
import type { MakeTable, WeightedMember } from './member.ts';
import { rendezvousTable } from './rendezvous.ts';
import { ringTable } from './ring.ts';
import { steadyTable } from './steady.ts';

export const OWNER_TABLES = {
  steady: steadyTable,
  maglev: maglevTable,
  ring: ringTable,
  rendezvous: rendezvousTable,
} as const satisfies Readonly<Record<TableKind, MakeTable>>;

/** Returns the algorithm that built a table. */
export const kindOf = ({ kind = 'steady' }: OwnerTable): TableKind => kind;

/**
 * Like `MakeTable`, for an algorithm that may differ from the active table's. Changing only the algorithm also creates
 * a new epoch.
 */
export function makeTable(
  kind: TableKind,
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
): OwnerTable {
  const made = OWNER_TABLES[kind](previous, service, members);
  if (made === previous && kindOf(previous) === kind) return previous;
  const epoch = (previous?.epoch ?? 0) + 1;
  const { owners, slots } = made;
  const weights = kind === 'rendezvous' ? made.weights : undefined;
  return {
    service,
    epoch,
    owners,
    slots,
    ...defined({ kind: kind === 'steady' ? undefined : kind, weights }),
  };
}
