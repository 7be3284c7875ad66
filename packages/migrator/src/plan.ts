/**
 * Plans a migration run from the set and the journal. An applied statement never runs again, and nothing runs unless
 * everything before it is applied and unchanged. Pure.
 */

import { backfillStatus, isProgressOf, type BackfillStatus } from './backfill/chunk-progress.ts';
import type { JournalRow } from './journal/journal-row.ts';
import { shownStatement } from './migration-failure.ts';
import {
  compareVersions,
  isRepeatableVersion,
  type MigrationFile,
  type MigrationSet,
  type MigrationPhase,
  type Statement,
} from './files/migration-set.ts';
import { blockersOf } from './files/blockers.ts';
import { missingContractText } from './release-phase.ts';
import { interruptedStatement, type LiveSchema, type Recovery } from './run/recovery.ts';
import { sessionBefore } from './session-state/session-plan.ts';

/** The state of one file of the set, or of a version that only the journal has. */
export type FileState =
  | 'applied'
  /** The file is not applied, or its failed statement has since been edited. */
  | 'pending'
  /** One of its statements failed. The earlier ones are applied. */
  | 'failed'
  /** The file was started but not finished. It is running now, or its migrator was interrupted. */
  | 'unfinished'
  /** The file no longer matches what was applied. */
  | 'changed'
  /**
   * One of three cases: an applied version has no file although later files exist; an applied contract migration has no
   * file, and has removed what this version needs; or a file is not applied although later ones are.
   */
  | 'missing'
  /**
   * The version is applied and later than every file, so the database belongs to a newer version of the application.
   */
  | 'ahead';

export interface FileStatus {
  readonly version: string;
  readonly name: string;
  /** Absent if only the journal knows the version. */
  readonly file?: string;
  /** Absent if only the journal knows the version. */
  readonly phase?: MigrationPhase;
  readonly state: FileState;
  /** How many of its statements are applied. */
  readonly applied: number;
  /** In the state `changed`, the index of the first applied statement that differs from the file. */
  readonly differs?: number;
  /** The progress of a backfill that has started. */
  readonly backfill?: BackfillStatus;
  /**
   * What is wrong. It is never set for `applied` or `ahead`, and for `pending` only if the file cannot run. For
   * `unfinished` it is set only if a statement had begun, and holds only while no migrator is running.
   */
  readonly problem?: string;
}

export interface PlannedFile {
  readonly file: MigrationFile;
  /** The 1-based index of the first statement that is not applied. */
  readonly from: number;
  /** The statements to run first, which recreate the session state that the file's earlier statements left. */
  readonly session: readonly Statement[];
  /** A repeatable file that was applied with different content. Its journal rows are deleted. */
  readonly again?: true;
  /** The journal has rows for this file. */
  readonly journaled?: true;
  /** The outcome of the statement at `from`, if an earlier run had begun it. */
  readonly recovery?: Exclude<Recovery, { kind: 'unclear' }>;
}

export type MigrationPlan =
  /** An empty list means that everything is applied. */
  | { readonly kind: 'run'; readonly files: readonly PlannedFile[] }
  | { readonly kind: 'refused'; readonly problems: readonly string[] };

/** Returns what to run on the `live` schema, or all the reasons why nothing may run. */
export function planMigrations(
  set: MigrationSet,
  rows: readonly JournalRow[],
  live: LiveSchema,
): MigrationPlan {
  const statuses = fileStatuses(set, rows);
  const problems = statuses
    .filter(({ state }) => state === 'changed' || state === 'missing')
    .map(({ problem }) => problem ?? '');
  const planned: PlannedFile[] = [];
  const pending: MigrationFile[] = [];
  const files = new Map(set.files.map((file) => [file.version, file]));
  const journal = Map.groupBy(rows, ({ version }) => version);
  for (const { version, state, applied } of statuses) {
    const file = files.get(version);
    if (!file || state === 'applied') continue;
    pending.push(file);
    const step = planFile(file, applied, { rows: journal.get(version) ?? [], live });
    if (typeof step === 'string') problems.push(step);
    else planned.push(step);
  }
  problems.push(...blockersOf(set, pending));
  return problems.length > 0 ? { kind: 'refused', problems } : { kind: 'run', files: planned };
}

/** Returns the journal's first statement that was begun and not finished. */
export function runningRow(rows: readonly JournalRow[]): JournalRow | undefined {
  return rows.find(({ state }) => state === 'running');
}

interface Observed {
  /** The file's own rows. */
  readonly rows: readonly JournalRow[];
  readonly live: LiveSchema;
}

/** Returns the plan for one file, or the reason why it cannot resume. */
function planFile(file: MigrationFile, applied: number, { rows, live }: Observed): PlannedFile | string {
  if (file.kind === 'repeatable') return { file, from: 1, session: [], again: true };
  const running = runningRow(rows);
  const recovery = running && interruptedStatement(file, running, live);
  if (recovery?.kind === 'unclear') return recovery.reason;
  const edited = editedBackfill(file, rows);
  if (edited !== undefined) return edited;
  const planned = resumeAt(file, applied + 1, recovery);
  return typeof planned === 'string' || rows.length === 0 ? planned : { ...planned, journaled: true };
}

/** Returns why a backfill cannot resume: its earlier chunks used a different statement or key. */
function editedBackfill(
  { file, backfill, statements }: MigrationFile,
  rows: readonly JournalRow[],
): string | undefined {
  const row = rows.find(({ state, chunks }) => state !== 'applied' && chunks !== undefined);
  const statement = statements[(row?.statement ?? 0) - 1];
  if (!row?.chunks || !statement || statement.repeatable) return undefined;
  if (backfill && isProgressOf(row.chunks, statement, backfill)) return undefined;
  return (
    `${file}:${statement.line}: statement ${statement.index} has been run for ${row.chunks.rows} rows and was edited since, ` +
    'or its directive was: restore it, or add "-- holdfast: repeatable" to restart from the first row'
  );
}

/** Plans a file from statement `from` on, including the session state that it needs. */
function resumeAt(
  file: MigrationFile,
  from: number,
  recovery: PlannedFile['recovery'],
): PlannedFile | string {
  const session = sessionBefore(file, recovery?.kind === 'applied' ? from + 1 : from);
  if (session.kind === 'lost') return session.reason;
  return { file, from, session: session.statements, ...(recovery ? { recovery } : {}) };
}

/** Returns the state of every file in the set and every version in the journal, in version order. */
export function fileStatuses(set: MigrationSet, rows: readonly JournalRow[]): FileStatus[] {
  const journal = Map.groupBy(rows, ({ version }) => version);
  const last = set.files.findLast(({ kind }) => kind === 'versioned')?.version;
  const applied = [...journal.keys()]
    .filter((version) => !isRepeatableVersion(version))
    .toSorted(compareVersions);
  const latestApplied = applied.at(-1);
  const known = new Set(set.files.map(({ version }) => version));
  const statuses = set.files.map((file) => fileStatus(file, journal.get(file.version) ?? [], latestApplied));
  const others = applied
    .filter((version) => !known.has(version))
    .map((version) => unknownVersion(version, journal.get(version) ?? [], last));
  return [...statuses, ...others].toSorted((a, b) => compareVersions(a.version, b.version));
}

function fileStatus(
  file: MigrationFile,
  rows: readonly JournalRow[],
  latestApplied: string | undefined,
): FileStatus {
  const applied = rows.filter(({ state }) => state === 'applied');
  const chunks = rows.find(({ state, chunks }) => state !== 'applied' && chunks !== undefined)?.chunks;
  const status = (state: FileState, problem?: string): FileStatus => ({
    version: file.version,
    name: file.name,
    file: file.file,
    phase: file.phase,
    state,
    applied: applied.length,
    ...(chunks ? { backfill: backfillStatus(chunks) } : {}),
    ...(problem === undefined ? {} : { problem }),
  });
  if (rows.length === 0) return notApplied(file, latestApplied, status);
  if (file.kind === 'repeatable') {
    if (rows.some(({ checksum }) => checksum !== file.checksum)) return status('pending');
  } else {
    const difference = firstDifference(file, rows);
    if (difference !== undefined)
      return {
        ...status('changed', difference.problem),
        ...(difference.row ? { differs: difference.row } : {}),
      };
  }
  const failed = rows.find(({ state }) => state === 'failed');
  if (failed) return isEdited(file, failed) ? status('pending') : status('failed', failureText(file, failed));
  return isComplete(rows) ? status('applied') : status('unfinished', interruptionText(file, rows));
}

/** Returns whether the failed statement has been edited, so that its new text has not been tried. */
function isEdited(file: MigrationFile, failed: JournalRow): boolean {
  return file.statements[failed.statement - 1]?.hash !== failed.hash;
}

function notApplied(
  file: MigrationFile,
  latestApplied: string | undefined,
  status: (state: FileState, problem?: string) => FileStatus,
): FileStatus {
  const isLate = file.kind === 'versioned' && latestApplied !== undefined;
  if (!isLate || compareVersions(file.version, latestApplied) > 0)
    return status('pending', file.obstacles?.[0]);
  const orOut = file.file.includes('/') ? ', or move it out of the folder if it must not run' : '';
  return status(
    'missing',
    `${file.file} has not been applied, but the later version ${latestApplied} has: give it a higher version${orOut}`,
  );
}

function unknownVersion(version: string, rows: readonly JournalRow[], last: string | undefined): FileStatus {
  const name = rows[0]?.name ?? '';
  const applied = rows.filter(({ state }) => state === 'applied').length;
  const file = `V${version}__${name}.sql`;
  if (last === undefined || compareVersions(version, last) > 0) {
    const hasTakenAway = rows.some(({ isContract, state }) => isContract === true && state !== 'failed');
    if (!hasTakenAway) return { version, name, state: 'ahead', applied };
    return { version, name, state: 'missing', applied, problem: missingContractText(file) };
  }
  const problem = `${file} has been applied, but is no longer in the folder: put it back`;
  return { version, name, state: 'missing', applied, problem };
}

function isComplete(rows: readonly JournalRow[]): boolean {
  return rows.every(({ state, statements }) => state === 'applied' && statements === rows.length);
}

interface Difference {
  readonly problem: string;
  /** The index of the journal statement that differs. It is absent if only comments differ or a statement was added. */
  readonly row?: number;
}

/** Finds where the file differs from what was applied. Statements that are not applied yet may differ. */
function firstDifference(file: MigrationFile, rows: readonly JournalRow[]): Difference | undefined {
  const applied = rows.filter(({ state }) => state === 'applied');
  for (const row of applied) {
    const statement = file.statements[row.statement - 1];
    if (statement?.hash === row.hash) continue;
    const place = statement ? `${file.file}:${statement.line}` : file.file;
    const what = statement ? 'differs from' : 'is missing, but';
    const rest = statement ? 'what has been applied' : 'has been applied';
    const advice = 'put it back, and change the schema in a new file';
    return { problem: `${place}: statement ${row.statement} ${what} ${rest}: ${advice}`, row: row.statement };
  }
  if (!isComplete(rows) || rows.every(({ checksum }) => checksum === file.checksum)) return undefined;
  const added = file.statements[applied.length];
  const problem = added
    ? `${file.file}:${added.line}: statement ${added.index} was added after the file had been applied: move it to a new file`
    : `${file.file}: was edited after it had been applied (only comments or delimiters): put it back as it was`;
  return { problem };
}

function failureText(file: MigrationFile, row: JournalRow): string {
  const statement = file.statements[row.statement - 1];
  const place = statement ? `${file.file}:${statement.line}` : file.file;
  return `${place}: statement ${row.statement} failed: ${row.error ?? 'no reason is known'}`;
}

/** Describes the interrupted statement. Only a run, which reads the schema, can find out whether it was applied. */
function interruptionText(file: MigrationFile, rows: readonly JournalRow[]): string | undefined {
  const row = runningRow(rows);
  if (!row) return undefined;
  const statement = file.statements[row.statement - 1];
  const place = statement ? `${file.file}:${statement.line}` : file.file;
  const text = statement ? ` (${shownStatement(statement.sql)})` : '';
  return (
    `${place}: statement ${row.statement}${text} was interrupted: holdfast migrate run resumes from there, ` +
    "or says why it can't and what to do"
  );
}
