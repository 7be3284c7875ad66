/**
 * Gathers the inputs of a run: the journal, the live schema, and the predicted effect of the pending statements. It
 * only reads.
 */
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { changesToForeignObjects } from '../adopt/foreign-object-changes.ts';
import type { SqlSessionSettings } from '../connection/connect.ts';
import type { MigrationSet } from '../files/migration-set.ts';
import type { JournalRow } from '../journal/journal-row.ts';
import type { Journal } from '../journal/journal.ts';
import { MigrationRefused } from '../migration-failure.ts';
import { fileStatuses, planMigrations, runningRow, type MigrationPlan, type PlannedFile } from '../plan.ts';
import { readExpectedDrift, unexpectedDrift } from '../schema/expected-drift.ts';
import { fingerprintOf, readSchema, type Schema } from '../schema/fingerprint.ts';
import { lineDifference } from '../schema/line-difference.ts';
import { clockTimes } from '../shadow/clock-times.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import type { ShadowSettings } from '../shadow/perform-dry-run.ts';
import { predict, type Prediction } from '../shadow/prediction.ts';
import { changesElsewhere, definesElsewhere, type TableElsewhere } from '../sql/changes-elsewhere.ts';
import type { LiveSchema } from './recovery.ts';
import { INITIAL_DATA, readForeignObjects } from '../adopt/foreign-objects.ts';

export interface JournaledDatabase {
  readonly connection: Connection;
  readonly database: string;
  readonly journal: Journal;
}

/** Plans against the database's current state. A refusal shows every difference between the files and the journal. */
export async function inspectAndPlan(
  { connection, database, journal }: JournaledDatabase,
  set: MigrationSet,
): Promise<{
  readonly plan: MigrationPlan;
  readonly rows: readonly JournalRow[];
  readonly live: LiveSchema;
}> {
  const rows = await journal.rows();
  const running = runningRow(rows);
  const details = running && (await journal.details(running.version, running.statement));
  const objects = await readSchema(connection, database);
  const interrupted = running && statementOf(set, running);
  const elsewhere = interrupted && definesElsewhere(interrupted.sql, database);
  const live: LiveSchema = {
    fingerprint: fingerprintOf(objects),
    objects,
    notTransactional: [
      ...(await notTransactionalTables(connection, database)),
      ...(interrupted ? await keptElsewhere({ connection, database }, objects, interrupted) : []),
    ],
    ...(details?.changes === undefined ? {} : { changes: details.changes }),
    ...(elsewhere === undefined ? {} : { elsewhere }),
  };
  const plan = planMigrations(set, rows, live);
  if (plan.kind === 'run') return { plan, rows, live };
  const shown = [
    ...(await changedStatements(journal, set, rows)),
    ...(await countedHints(journal, set, rows)),
  ];
  return { plan: { kind: 'refused', problems: [...plan.problems, ...shown] }, rows, live };
}

interface Interrupted {
  readonly sql: string;
  /** The file's earlier statements. */
  readonly before: readonly string[];
}

function statementOf({ files }: MigrationSet, row: JournalRow): Interrupted | undefined {
  const statements = files.find(({ version }) => version === row.version)?.statements ?? [];
  const statement = statements[row.statement - 1];
  return (
    statement && { sql: statement.sql, before: statements.slice(0, row.statement - 1).map(({ sql }) => sql) }
  );
}

/** Returns the non-transactional tables in other databases that the interrupted statement may have changed. */
async function keptElsewhere(
  { connection, database }: Pick<JournaledDatabase, 'connection' | 'database'>,
  schema: Schema,
  { sql, before }: Interrupted,
): Promise<string[]> {
  return notTransactionalElsewhere(connection, changesElsewhere(sql, { database, schema, before }));
}

/** Explains that a file which was only recorded as applied may be corrected and then baselined again. */
async function countedHints(
  journal: Journal,
  set: MigrationSet,
  rows: readonly JournalRow[],
): Promise<string[]> {
  const counted = await journal.counted();
  const files = fileStatuses(set, rows).filter(
    ({ state, version }) => state === 'changed' && counted.has(version),
  );
  if (files.length === 0) return [];
  const names = files.map(({ file = '' }) => file).join(', ');
  return [
    `${names}: was recorded as applied, and not run by Holdfast: if the database matches its current content, set a baseline ` +
      'at the current version: holdfast migrate baseline VERSION DIR --reason WHY',
  ];
}

/** Returns a diff for each applied statement that has since been edited, if the journal has its text. */
export async function changedStatements(
  journal: Journal,
  set: MigrationSet,
  rows: readonly JournalRow[],
): Promise<string[]> {
  const shown: string[] = [];
  for (const { version, differs, file } of fileStatuses(set, rows)) {
    if (differs === undefined) continue;
    const { text } = await journal.details(version, differs);
    const now = set.files.find((file) => file.version === version)?.statements[differs - 1]?.sql;
    if (text === undefined || now === undefined) continue;
    const lines = lineDifference(text, now).map((line) => `    ${line}`);
    shown.push([`${file ?? ''}: - has been applied, + is in the file`, ...lines].join('\n'));
  }
  return shown;
}

/** Returns the pending statements, in order. */
export function pendingSteps(planned: readonly PlannedFile[]): MigrationStep[] {
  return planned.flatMap(({ file, from, recovery }) =>
    file.statements
      .slice(recovery?.kind === 'applied' ? from : from - 1)
      .map((statement) => ({ file, statement })),
  );
}

/** Returns the applied statements in order, according to the set's files. */
export function appliedSteps(set: MigrationSet, planned: readonly PlannedFile[]): MigrationStep[] {
  const pending = new Set(pendingSteps(planned).map(({ statement }) => statement));
  return set.files.flatMap((file) =>
    file.statements.filter((statement) => !pending.has(statement)).map((statement) => ({ file, statement })),
  );
}

export interface PlanPredictionRequest {
  readonly journaled: JournaledDatabase;
  readonly set: MigrationSet;
  readonly session: SqlSessionSettings;
  readonly shadow: ShadowSettings;
  readonly planned: readonly PlannedFile[];
  readonly rows: readonly JournalRow[];
  readonly live: LiveSchema;
  readonly signal: AbortSignal;
}

/**
 * Predicts the planned statements' effects on a shadow.
 * @throws MigrationRefused if they change another application's objects
 */
export async function predictPlan(request: PlanPredictionRequest): Promise<Prediction> {
  const { journaled, set, session, shadow, planned, rows, live, signal } = request;
  const { connection, database } = journaled;
  const applied = appliedSteps(set, planned);
  const pending = pendingSteps(planned);
  const prediction = await predict({
    shadow,
    connection,
    database,
    session,
    live: live.objects,
    applied: applied.some(({ file }) => file.unclear !== undefined) ? [] : applied,
    pending,
    times: clockTimes(set.files, rows),
    settings: planned[0]?.session ?? [],
    signal,
  });
  if (prediction.kind === 'unknown') return prediction;
  const known = await readExpectedDrift(journaled, live.objects);
  const { steps, drift } = prediction;
  const others =
    known.others.size === 0 ? known.others : await readForeignObjects(connection, database, INITIAL_DATA);
  const problems = changesToForeignObjects(pending, (index) => steps.known(index), others);
  if (problems.length > 0) {
    await steps.abandon();
    throw new MigrationRefused(problems);
  }
  return { ...prediction, drift: unexpectedDrift(drift, known) };
}

/** Returns the tables of `database` whose changes survive a rollback or a crash in the middle of a statement. */
async function notTransactionalTables(connection: Connection, database: string): Promise<string[]> {
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT t.TABLE_NAME AS name FROM information_schema.TABLES t
       LEFT JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE
     WHERE t.TABLE_SCHEMA = ? AND t.TABLE_TYPE NOT LIKE '%VIEW' AND t.TABLE_TYPE <> 'SEQUENCE'
       AND IFNULL(e.TRANSACTIONS, 'NO') <> 'YES' ORDER BY t.TABLE_NAME`,
    [database],
  );
  return rows.map((row) => String(row['name']));
}

/**
 * Returns the qualified names of those `tables` that are not known to be transactional. That includes routines, views,
 * tables with triggers, and tables that the account may not see.
 */
async function notTransactionalElsewhere(
  connection: Connection,
  tables: readonly TableElsewhere[],
): Promise<string[]> {
  const kept = new Set<string>();
  for (const { database, table } of tables) {
    const [known] = await connection.query<RowDataPacket[]>(
      `SELECT 1 FROM information_schema.TABLES t JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE
       WHERE t.TABLE_SCHEMA = ? AND t.TABLE_NAME = ? AND e.TRANSACTIONS = 'YES' AND NOT EXISTS (
         SELECT 1 FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?)`,
      [database, table, database, table],
    );
    if (known.length === 0) kept.add(`${database}.${table}`);
  }
  return [...kept];
}
