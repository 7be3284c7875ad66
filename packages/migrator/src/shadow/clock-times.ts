/**
 * Finds when time-dependent files were applied, such as one that creates a table for the current month. The shadow
 * replays them at that time. Pure.
 */

import type { JournalRow } from '../journal/journal-row.ts';
import type { MigrationFile } from '../files/migration-set.ts';

/** Times in seconds since 1970, by version. */
export type ClockTimes = ReadonlyMap<string, number>;

/** Longer statements are assumed to be data. */
const mostCharacters = 20_000;
const clock = /\b(?:NOW|CURDATE|CURRENT_\w+|LOCALTIME\w*|SYSDATE|UNIX_TIMESTAMP|UTC_\w+)\b/i;

export function clockTimes(files: readonly MigrationFile[], rows: readonly JournalRow[]): ClockTimes {
  const dependent = new Set(files.filter(dependsOnClock).map(({ version }) => version));
  if (dependent.size === 0) return new Map();
  const times = rows.filter(({ version }) => dependent.has(version));
  return new Map(times.map(({ version, startedAt }) => [version, startedAt.getTime() / 1_000]));
}

/** Returns whether the file builds dynamic SQL and uses the clock, or calls a routine that might. */
function dependsOnClock({ statements }: MigrationFile): boolean {
  const texts = statements.map(({ sql }) => sql).filter((sql) => sql.length < mostCharacters);
  return (
    texts.some((sql) => /^\s*CALL\b/i.test(sql)) ||
    (texts.some((sql) => /\bEXECUTE\b/i.test(sql)) && texts.some((sql) => clock.test(sql)))
  );
}
