/**
 * Holds the migrations after a restore, so that the next run does not repeat the statement that the restore has undone. The hold
 * is a table in the restored data, so it begins exactly when that data is used.
 */
import { hexText, quotedName } from './sql/quote.ts';

/** The migrations' journal. A restore that undoes a write to it has undone a migration. */
export const journalTable = 'holdfast_migration';

export const holdTable = 'holdfast_migration_hold';

/**
 * @param time the time that the data was restored to
 * @param databases those with migrations, which may not have existed at that time. The default is the session's own.
 */
export function holdMigrationsSql(time: string, databases?: readonly string[]): string[] {
  const hold = (table: string): string[] => [
    `CREATE OR REPLACE TABLE ${table} (restored_to VARCHAR(40) PRIMARY KEY) ENGINE = InnoDB`,
    `INSERT INTO ${table} VALUES (${hexText(time)})`,
  ];
  if (databases === undefined) return hold(holdTable);
  return databases
    .map(quotedName)
    .flatMap((name) => [`CREATE DATABASE IF NOT EXISTS ${name}`, ...hold(`${name}.${holdTable}`)]);
}

/** The hold is not in the binary log, so a replay of this statement may find no table. */
export const RELEASE_HOLD = `DROP TABLE IF EXISTS ${holdTable}`;

/** @param files the pending migrations, if they are known */
export function holdReason(time: string, files: readonly string[] = []): string {
  const [what, otherwise] =
    files.length === 0
      ? ['the migrations are', '']
      : [
          `${files.join(', ')} ${files.length === 1 ? 'is' : 'are'}`,
          'Remove what must not run again and deploy. ',
        ];
  return `the database was restored to ${time}, so ${what} held. ${otherwise}To run ${files.length === 0 ? 'them' : 'everything that is pending'}: holdfast migrate resume`;
}

export function isHoldReason(problem: string): boolean {
  return problem.includes('holdfast migrate resume');
}

/**
 * The hold of a new database, which keeps migrations and instances from it. Only a client has the files, so it imports them and
 * then ends the hold. It begins before the database exists, so it is kept outside of it.
 */
export const AWAITS_INITIAL_DATA =
  'wait until database.initialData is imported. If no command is doing that: holdfast database import --initial-data';
