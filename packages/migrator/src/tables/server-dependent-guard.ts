/**
 * Keeps a failover from changing values that users have read. Each server computes the result of ALTER TABLE for itself, so
 * after `ADD token DEFAULT UUID()` the rows differ from the moment that the statement commits. On a database that is in use, such
 * a statement is refused. One that nobody uses yet must still be built from its whole history, so there the statement runs, and
 * the primary then replicates its own rows.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { errorNumber } from '@holdfast/mariadb';
import type { ServerDependence } from '@holdfast/mariadb/compare';
import { quotedName } from '@holdfast/mariadb/sql';
import { MigrationFailure } from '../migration-failure.ts';
import type { MigrationContext, StatementTask } from '../run/run-statement.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { hasReferences, replaceByCopy, rewriteRows, wouldFireTriggers } from './rewrite-rows.ts';
import { dependenceOf, safeRewrites, settingsIn } from './statement-dependence.ts';

const NO_SUCH_TABLE = 1146;

type Task = Pick<StatementTask, 'file' | 'statement'> & { readonly changes: SchemaChange };

/**
 * Returns what must be done after the statement and before it counts as applied, if anything.
 * @throws MigrationFailure if the statement must not run
 */
export async function guardServerDependence(
  work: MigrationContext,
  task: Task,
): Promise<(() => Promise<void>) | undefined> {
  const { file, statement } = task;
  const suspected = dependenceIn(work, task, false);
  if (suspected === undefined || suspected.cause === 'tablespace') return undefined;
  const connection = await work.beside.connection();
  const { name } = suspected.table;
  const found = dependenceIn(work, task, await hasPrimaryKey(connection, name));
  if (found === undefined || !(await hasRows(connection, name))) return undefined;
  if (work.isUnused) return () => replicateRows(work, task, found);
  if (statement.allowances.some(({ rule }) => rule === 'server-dependent')) return undefined;
  throw new MigrationFailure(
    file,
    statement,
    `each server would store other values in ${name}, because ${found.reason}, so a failover would change what users have read. ` +
      `Nothing of this statement is applied. Instead, ${safeRewrites[found.cause]}. ` +
      'If nobody reads those values during the release, allow it above the statement: -- holdfast: allow server-dependent REASON',
  );
}

/** Catches up on what `guardServerDependence` returns, for a statement whose run was interrupted after it had been applied. */
export async function finishServerDependent(work: MigrationContext, task: Task): Promise<void> {
  const found = work.isUnused ? dependenceIn(work, task, false) : undefined;
  if (found !== undefined && (await hasRows(await work.beside.connection(), found.table.name)))
    await replicateRows(work, task, found);
}

function dependenceIn(
  { topology, database }: MigrationContext,
  { file, statement, changes }: Task,
  hasKey: boolean,
): ServerDependence | undefined {
  if (topology === undefined) return undefined;
  const isGalera = topology === 'galera';
  // A data file has thousands of statements, so the earlier ones are read only for a schema change.
  const earlier = isGalera && changes.length > 0 ? file.statements.slice(0, statement.index - 1) : [];
  // The other settings shape a table's definition, and not its values.
  const changedSettings = settingsIn(earlier.map(({ sql }) => sql)).filter((name) => name === 'time_zone');
  const found = dependenceOf(statement.sql, changes, { isGalera, hasKey, changedSettings });
  return (found?.table.schema ?? database) === database ? found : undefined;
}

/** The other servers find a row by its key, so a key that the statement has computed needs a new table. */
async function replicateRows(
  work: MigrationContext,
  { file, statement }: Task,
  { table: { name } }: ServerDependence,
): Promise<void> {
  const connection = await work.beside.connection();
  const keepsKey = (await hasPrimaryKey(connection, name)) && !/\bKEY\b/i.test(statement.sql);
  if (await isVersioned(connection, name)) return leaveToComparison('it keeps a history');
  if (keepsKey && !(await wouldFireTriggers(connection, name))) return rewriteRows(connection, name);
  if (!(await hasReferences(connection, name))) return replaceByCopy(connection, name);
  return leaveToComparison('of its triggers or foreign keys');

  function leaveToComparison(reason: string): void {
    const text = `${file.file}:${statement.line}: the rows of ${name} cannot be written again because ${reason}, so servers that differ are re-cloned; \`holdfast database status\` exits with 0 once they agree`;
    work.progress({ kind: 'note', text });
  }
}

async function hasRows(connection: Connection, table: string): Promise<boolean> {
  try {
    const [rows] = await connection.query<RowDataPacket[]>(`SELECT 1 FROM ${quotedName(table)} LIMIT 1`);
    return rows.length > 0;
  } catch (error) {
    if (errorNumber(error) === NO_SUCH_TABLE) return false;
    throw error;
  }
}

async function hasPrimaryKey(connection: Connection, table: string): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SELECT 1 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND COLUMN_KEY = 'PRI'",
    [table],
  );
  return rows.length > 0;
}

async function isVersioned(connection: Connection, table: string): Promise<boolean> {
  const [rows] = await connection.query<RowDataPacket[]>(
    "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ? AND TABLE_TYPE = 'SYSTEM VERSIONED'",
    [table],
  );
  return rows.length > 0;
}
