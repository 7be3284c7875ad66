/**
 * Decides whether `${name}` in a string is a placeholder when the folder has no flyway.conf. Flyway may be configured
 * elsewhere, as in Spring Boot, and then its history table is the only sign of it.
 */
import type { JournaledDatabase } from '../run/inspect.ts';
import type { MigrationFile, MigrationSet } from './migration-set.ts';
import { findForeignTables } from '../adopt/read-foreign-history.ts';
import { readForeignObjects } from '../adopt/foreign-objects.ts';

const FLYWAY_HISTORY = 'flyway_schema_history';

/** Returns the set as it must be interpreted for this database. It only reads. */
export async function setForDatabase(journaled: JournaledDatabase, set: MigrationSet): Promise<MigrationSet> {
  if (set.files.every(({ literalPlaceholder }) => literalPlaceholder === undefined)) return set;
  const { connection, database, journal } = journaled;
  if (!(await findForeignTables(connection, database)).includes(FLYWAY_HISTORY)) return set;
  const rows = await journal.rows();
  const counted = await journal.counted();
  // After a baseline of `none`, the history belongs to another application.
  if (counted.size === 0 && (await readForeignObjects(connection, database)).has(`table ${FLYWAY_HISTORY}`))
    return set;
  const runHere = rows.map(({ version }) => version).filter((version) => !counted.has(version));
  return withFlywayPlaceholders(set, new Set(runHere));
}

/** Treats such text as a placeholder without a value, except in files that Holdfast has already run with it as text. Pure. */
export function withFlywayPlaceholders(set: MigrationSet, runHere: ReadonlySet<string>): MigrationSet {
  const files = set.files.map((file): MigrationFile => {
    const { literalPlaceholder: problem, unclear = problem, obstacles = [] } = file;
    if (problem === undefined || unclear === undefined || runHere.has(file.version)) return file;
    return { ...file, unclear, obstacles: [...obstacles, problem] };
  });
  return { ...set, files };
}
