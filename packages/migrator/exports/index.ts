/** Plans, runs, verifies and repairs migrations. */
export { describeBackfill } from '../src/backfill/chunk-progress.ts';
export { connect, disconnect, type DatabaseTarget } from '../src/connection/connect.ts';
export { waitForDatabase, type ReportWait } from '../src/connection/wait-for-database.ts';
export { withTarget } from '../src/connection/with-target.ts';
export { ownName } from '../src/locks/lease.ts';
export { takeLock } from '../src/locks/server-lock.ts';
export { withMigrationLocks } from '../src/locks/with-migration-locks.ts';
export {
  failureText,
  InvalidMigrations,
  isPermanentFailure,
  shownStatement,
} from '../src/migration-failure.ts';
export { migrationStatus } from '../src/migration-status.ts';
export type { FileStatus } from '../src/plan.ts';
export { previewMigrations, type Preview, type PreviewedStatement } from '../src/preview.ts';
export { describeProgress, type MigrationProgress, type ReportProgress } from '../src/progress.ts';
export { repairMigration } from '../src/repair.ts';
export { requireNoHold } from '../src/run/restore-hold.ts';
export { runMigrations, type MigrationReport, type RunOptions } from '../src/run/run.ts';
export { describeDifference } from '../src/schema/schema-difference.ts';
export type { ShadowSettings } from '../src/shadow/perform-dry-run.ts';
export { checkTables } from '../src/tables/check-tables.ts';
export { verifySchema, type Verification } from '../src/verify.ts';
export { waitForMigrations } from '../src/wait.ts';
