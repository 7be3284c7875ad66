/**
 * Finds the application's databases on a server. The server is asked and not the file, because a database that the file no longer
 * names still has data, which must be replicated, compared and backed up like the rest.
 */
import { readdir } from 'node:fs/promises';
import type { Queryable } from './compare/read-objects.ts';
import { lockName } from './lock-name.ts';
import { hexText } from './sql/quote.ts';
import { isApplicationDatabase } from './system-databases.ts';

/** Returns their names, beginning with the main one. */
export async function listDatabases(session: Queryable, main: string): Promise<string[]> {
  const rows = await session.rows('SHOW DATABASES');
  return mainFirst(
    rows.map((row) => String(row['Database'])),
    main,
  );
}

/** Like `listDatabases`, from the folders of a data directory. */
export async function storedDatabases(data: string, main: string): Promise<string[]> {
  const folders = (await readdir(data, { withFileTypes: true })).filter((entry) => entry.isDirectory());
  // MariaDB appends `@@@` to the names that Windows reserves, on every system.
  const names = folders.map(({ name }) => name.replace(/@@@$/, '').replaceAll('@002d', '-'));
  return mainFirst(names, main);
}

/** Returns the name of a database's folder. Of the characters that its name may have, MariaDB encodes only the dash. */
export function databaseFolder(database: string): string {
  return database.replaceAll('-', '@002d');
}

/** Returns whether a migrator, an import or a dump holds the migration lock of any database. */
export async function isAnyDatabaseLocked(session: Queryable, main: string): Promise<boolean> {
  const holders = (await listDatabases(session, main)).map(
    (database) => `IS_USED_LOCK(${hexText(lockName(database))})`,
  );
  const [row] = await session.rows(`SELECT COALESCE(${holders.join(', ')}) AS holder`);
  return (row?.['holder'] ?? null) !== null;
}

function mainFirst(names: readonly string[], main: string): string[] {
  const others = names.filter(
    (name) => name !== main && /^[\w-]+$/.test(name) && isApplicationDatabase(name),
  );
  return [main, ...others.toSorted()];
}
