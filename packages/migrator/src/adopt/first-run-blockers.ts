/**
 * Blocks a first run on a database that has objects which the set did not create. With another tool's history the files
 * would run a second time, and any other object might be dropped or changed by them. It only reads.
 */

import type { Connection } from 'mysql2/promise';
import { fingerprintOf, readSchema } from '../schema/fingerprint.ts';
import type { JournalRow } from '../journal/journal-row.ts';
import type { JournaledDatabase } from '../run/inspect.ts';
import { MigrationRefused } from '../migration-failure.ts';
import type { MigrationSet } from '../files/migration-set.ts';
import type { ForeignHistory } from './foreign-history.ts';
import { readObjectNames, readForeignObjects } from './foreign-objects.ts';
import {
  findForeignTables,
  readFlywayChecksums,
  readForeignHistory,
  type ForeignTable,
} from './read-foreign-history.ts';
import { adoptHistory } from './decide.ts';

/** A history, and the file checksums to compare it with. */
export interface FoundHistory {
  readonly history: ForeignHistory;
  readonly checksums: ReadonlyMap<string, number>;
}

/** Reads the history, and the files' Flyway checksums if they are needed. Throws like `readForeignHistory`. */
export async function historyOfTool(
  connection: Connection,
  set: MigrationSet,
  table: ForeignTable,
): Promise<FoundHistory | undefined> {
  const history = await readForeignHistory(connection, table);
  if (!history) return undefined;
  const checksums = history.tool === 'flyway' ? await readFlywayChecksums(set) : new Map<string, number>();
  return { history, checksums };
}

/** @throws MigrationRefused for anything that `firstRunBlockers` finds */
export async function requireOwnHistory(
  journaled: Omit<JournaledDatabase, 'journal'>,
  set: MigrationSet,
  rows: readonly JournalRow[],
): Promise<void> {
  const obstacles = await firstRunBlockers(journaled, set, rows);
  if (obstacles.length > 0) throw new MigrationRefused(obstacles);
}

/**
 * Returns why the set may not run on this database for the first time, with the user's options. It is empty if the set
 * may run.
 */
export async function firstRunBlockers(
  { connection, database }: Omit<JournaledDatabase, 'journal'>,
  set: MigrationSet,
  rows: readonly JournalRow[],
): Promise<string[]> {
  if (set.files.length === 0 || rows.some(({ state }) => state !== 'failed')) return [];
  if (rows.length > 0 && (await wasEmpty(connection, database, rows))) return [];
  const others = await readForeignObjects(connection, database);
  const isOthers = (table: string): boolean => others.has(`table ${table}`);
  const tables = (await findForeignTables(connection, database)).filter((table) => !isOthers(table));
  const obstacles: string[] = [];
  for (const table of tables) {
    const found = await historyOfTool(connection, set, { database, table });
    if (found && !isNothing(adoptHistory(found.history, { set, checksums: found.checksums, journaled: [] })))
      obstacles.push(historyText(database, table, found.history.tool));
  }
  if (obstacles.length > 0) return obstacles;
  const histories = new Set(tables.map((table) => `table ${table}`));
  const names = await readObjectNames(connection, database);
  const strange = names.filter((object) => !others.has(object) && !histories.has(object));
  return strange.length === 0 ? [] : [unknownObjectsText(database, strange)];
}

/** If a first run failed on an empty database, any objects created since then were created for that run. */
async function wasEmpty(
  connection: Connection,
  database: string,
  rows: readonly JournalRow[],
): Promise<boolean> {
  const schema = await readSchema(connection, database);
  const empty = fingerprintOf(new Map([...schema].filter(([object]) => object === 'database')));
  return rows.every(({ fingerprintBefore }) => fingerprintBefore === empty);
}

/** A history with no applied file and no problem counts as empty. */
function isNothing(decision: ReturnType<typeof adoptHistory>): boolean {
  return decision.kind === 'taken' && decision.files.length === 0;
}

function historyText(database: string, table: string, tool: string): string {
  return [
    `${database}.${table} says that ${tool} has migrated this database so far: holdfast migrate take-over adopts its history`,
    'or name the version up to which the files are applied: holdfast migrate baseline VERSION DIR --reason WHY',
    "if that was another application's: holdfast migrate baseline none DIR --reason WHY leaves it alone, and every file is run",
  ].join('\n    ');
}

const mostNamed = 5;

/** Builds the message for objects that no migration created, with the user's options. Pure. */
export function unknownObjectsText(database: string, objects: readonly string[]): string {
  const named = objects.slice(0, mostNamed).join(', ');
  const rest = objects.length > mostNamed ? ` and ${objects.length - mostNamed} more` : '';
  return [
    `${database} has objects that no migration created: ${named}${rest}. The files might change or drop them, so none is run`,
    'if the first files produce them, name the last such version: holdfast migrate baseline VERSION DIR --reason WHY',
    'if they belong to another application: holdfast migrate baseline none DIR --reason WHY leaves them alone, and every file is run',
  ].join('\n    ');
}
