/** Decides whether a restore undoes a migration, which must then not run again unasked. Pure. */
import type { MigrationFacts, RestorePlan } from '@holdfast/backup';
import { journalTable } from '@holdfast/mariadb/tables';
import type { Migrations } from '@holdfast/spec';

type Plan = Pick<RestorePlan, 'point' | 'time' | 'transactions' | 'tables' | 'schemaChanges' | 'isAllRead'>;

/** Kubernetes rounds a Job's end down to the second, and a write gets its time a little after its commit, in ms. */
const END_MARGIN = 1_500;

/** @param facts undefined if the backup pod is of a release that cannot tell them */
export function undoesMigration(
  migrations: Pick<Migrations, 'run'> | undefined,
  plan: Plan,
  facts: MigrationFacts | undefined,
): boolean {
  if (migrations === undefined) return false;
  if (facts === undefined || Object.keys(plan.tables).some(isJournal)) return true;
  // The plan lists neither what an earlier restore has undone, nor what a gap hides.
  const isIncomplete = plan.point.segment !== facts.segment;
  if (migrations.run === undefined) return isIncomplete;
  return (isIncomplete || plan.transactions > 0) && hasRunSince(plan, facts, isIncomplete);
}

/** A table outside the main database is named with its database. */
function isJournal(table: string): boolean {
  return table.split('.').at(-1) === journalTable;
}

/** An archive of an earlier release does not know when the command ran, so any schema change may be its work. */
function hasRunSince(plan: Plan, { migrated }: MigrationFacts, isIncomplete: boolean): boolean {
  if (migrated === undefined) return isIncomplete || !plan.isAllRead || plan.schemaChanges.length > 0;
  return 'sequence' in migrated
    ? migrated.sequence > plan.point.sequence
    : migrated.time + END_MARGIN > plan.time;
}
