/** Holdfast's own tables, which of the user's tables are safe, and the warnings about their locks. */
export {
  erase,
  ERASURE_PROCEDURE,
  erasureIn,
  erasureStatement,
  MINIMAL_IMAGE,
  type Erasure,
} from '../src/erasure.ts';
export {
  AWAIT_SUBMISSION,
  entryTable,
  FIND_SUBMISSION,
  headTable,
  itemTable,
  ledgerTables,
  nodeTable,
  sequencerTable,
  SUBMISSION_POLL_MS,
} from '../src/ledger-tables.ts';
export {
  AWAITS_INITIAL_DATA,
  holdMigrationsSql,
  holdReason,
  holdTable,
  isHoldReason,
  journalTable,
  RELEASE_HOLD,
} from '../src/migration-hold.ts';
export { copyTable, leaseTable, othersTable, ownTables } from '../src/own-tables.ts';
export { allTablesQuery, tablesIn, tablesQuery } from '../src/tables/read-tables.ts';
export {
  changeRefusal,
  definedTable,
  describeProblem,
  engineRefusal,
  hasLocalRows,
  isTableWarning,
  tableProblems,
  tableWarnings,
  warnsOfLostRows,
  type TableFacts,
  type TableProblem,
} from '../src/tables/table-safety.ts';
export { blocksApplication } from '../src/activity/lock-warning.ts';
