/** The tables that Holdfast keeps for itself in the application's database. */
import { ledgerTables } from './ledger-tables.ts';
import { holdTable, journalTable } from './migration-hold.ts';

/** The migration lease. See locks/lease.ts in @holdfast/migrator. */
export const leaseTable = 'holdfast_migration_lease';

/** The objects that belong to other applications. See foreign-objects.ts. */
export const othersTable = 'holdfast_migration_others';

/** Exists for a moment while a table is replaced. See rewrite-rows.ts. */
export const copyTable = 'holdfast_migration_copy';

export const ownTables: readonly string[] = [
  journalTable,
  leaseTable,
  othersTable,
  copyTable,
  holdTable,
  ...ledgerTables,
];
