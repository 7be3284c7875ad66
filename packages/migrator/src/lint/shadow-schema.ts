/** Builds the schema and rows that the shadow has before the pending statements. */

import type { Connection } from 'mysql2/promise';
import { OperationError, UserError } from '@holdfast/base';
import { isFatal } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { reasonOf, restoreSession, type SqlSessionSettings } from '../connection/connect.ts';
import { readSchema } from '../schema/fingerprint.ts';
import { schemaDifference } from '../schema/schema-difference.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { loadSchema } from '../shadow/schema-dump.ts';
import type { ShadowServer } from '../shadow/shadow-server.ts';
import { shareFile } from '../shadow/tablespace.ts';
import { separateHidden } from '../schema/hidden-objects.ts';
import type { LintConnections } from './lint-context.ts';
import type { RecordedRows } from './recording.ts';
import type { LintInput } from './lint-input.ts';

/**
 * Builds the schema before the pending statements.
 * @returns messages about what could not be reproduced
 */
export async function makeSchema(
  { migrator, application }: LintConnections,
  input: LintInput,
  { session, shadow }: { readonly session: SqlSessionSettings; readonly shadow: ShadowServer },
): Promise<string[]> {
  const { applied, live, schema } = input;
  await shareFile(application, allSql(input));
  const failed = await runHistory(migrator, applied, session);
  if (failed !== undefined) await shadow.requireRoom();
  if (!schema) {
    if (failed !== undefined) throw new OperationError(failed);
    return [];
  }
  if (failed === undefined) {
    const expected = await readSchema(application, live.database, live.migrators ?? []);
    const { drift, unseen } = separateHidden(
      schemaDifference(expected, schema.found),
      live.database,
      schema.grants,
    );
    if (drift.length === 0) return unseen.map((text) => `whether the live schema has the same ${text}`);
  }
  await application.query(`DROP DATABASE ${quotedName(live.database)}`);
  await application.query(live.createDatabase);
  for (const connection of [application, migrator])
    await connection.query(`USE ${quotedName(live.database)}`);
  const [problem] = await loadSchema(migrator, schema.objects);
  if (problem !== undefined) throw new OperationError(`the live schema could not be copied: ${problem}`);
  const why = failed ?? 'the files do not produce the live schema';
  return [
    `${why}: it was copied without rows, so the recorded statements see only recorded and synthetic rows`,
  ];
}

function allSql({ applied, pending, schema }: LintInput): string[] {
  const copied = schema?.objects.map(({ sql }) => sql ?? '') ?? [];
  return [...copied, ...[...applied, ...pending].map(({ statement }) => statement.sql)];
}

/**
 * Runs the applied statements.
 * @returns a message about the first one that fails
 */
async function runHistory(
  migrator: Connection,
  applied: readonly MigrationStep[],
  session: SqlSessionSettings,
): Promise<string | undefined> {
  let file: MigrationStep['file'] | undefined;
  for (const step of applied) {
    if (step.file !== file) await restoreSession(migrator, session);
    file = step.file;
    try {
      await migrator.query(step.statement.sql);
    } catch (error) {
      if (isFatal(error)) throw error;
      return `${file.file}:${step.statement.line} does not run on an empty database: ${reasonOf(error)}`;
    }
  }
  return undefined;
}

/**
 * Inserts the recorded rows, which may be in any order.
 * @throws UserError for rows that do not fit the schema
 */
export async function insertRows(application: Connection, recorded: readonly RecordedRows[]): Promise<void> {
  await application.query('SET SESSION foreign_key_checks = 0');
  for (const { rows: table, columns, values } of recorded) {
    const names = columns.map(quotedName).join(', ');
    try {
      await application.query(`REPLACE INTO ${quotedName(table)} (${names}) VALUES ?`, [values]);
    } catch (error) {
      if (isFatal(error)) throw error;
      throw new UserError(
        `the recorded rows of ${table} don't fit the schema, so correct them in the recording: ${reasonOf(error)}`,
      );
    }
  }
  await application.query('SET SESSION foreign_key_checks = 1');
}
