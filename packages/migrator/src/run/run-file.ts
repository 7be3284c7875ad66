/** Applies the pending statements of one file. */
import type { Connection } from 'mysql2/promise';
import { isFatal, quotingMessageOf } from '@holdfast/mariadb';
import { hasLocalRows } from '@holdfast/mariadb/tables';
import { runBackfill } from '../backfill/run-backfill.ts';
import { reasonOf } from '../connection/connect.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import { MigrationFailure } from '../migration-failure.ts';
import type { PlannedFile } from '../plan.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { mayLeaveTraces } from '../session-state/session-traces.ts';
import type { DryRunStep } from '../shadow/dry-run.ts';
import { tableChanges } from '../tables/new-problems.ts';
import { rewriteRows, wouldFireTriggers } from '../tables/rewrite-rows.ts';
import { finishServerDependent, guardServerDependence } from '../tables/server-dependent-guard.ts';
import type { Predictions } from './predictions.ts';
import { runStatement, type MigrationContext, type StatementTask } from './run-statement.ts';
import { connectionLost } from './statement-error.ts';

/** A file whose last statement was applied. */
export interface AppliedFile {
  readonly version: string;
  readonly file: string;
  readonly durationMs: number;
}

/** Runs the file in a clean session, using the shadow's predictions. Throws like `runStatement`. */
export async function runFile(
  work: MigrationContext,
  planned: PlannedFile,
  expectations: Predictions,
): Promise<AppliedFile> {
  const startedAt = performance.now();
  const { file } = planned;
  const from = await beginFile(work, planned);
  for (const statement of file.statements.slice(from - 1)) {
    report(work, file, statement.index, { kind: 'statement', statements: file.statements.length });
    const expected = await expectations.of(statement);
    const next = nextOf(file, statement, expectations);
    const task = {
      file,
      statement,
      ...(expected === undefined ? {} : { expected }),
      ...(next === undefined ? {} : { next }),
    };
    const { backfill } = file;
    if (backfill) await runBackfill(work, { ...task, backfill });
    else await runGuarded(work, task, expected?.changes ?? []);
  }
  const done = { version: file.version, file: file.file, durationMs: performance.now() - startedAt };
  work.progress({ kind: 'applied', ...done });
  return done;
}

async function runGuarded(work: MigrationContext, task: StatementTask, changes: SchemaChange): Promise<void> {
  const afterwards = await guardServerDependence(work, { ...task, changes });
  await keepingRows(work, { ...task, changes }, () => runStatement(work, { ...task, afterwards }));
}

/**
 * Prepares the journal and the session for starting or resuming the file.
 * @returns the index of the first statement to run
 */
async function beginFile(
  work: MigrationContext,
  { file, from, session, recovery, again, journaled }: PlannedFile,
): Promise<number> {
  const { journal, lease } = work;
  if (recovery) report(work, file, from, { kind: 'recovered', outcome: recovery.kind });
  const interrupted = recovery?.kind === 'applied' ? file.statements[from - 1] : undefined;
  if (interrupted) {
    await finishServerDependent(work, { file, statement: interrupted, changes: [] });
    await journal.applied({ file, statement: interrupted }, lease);
  }
  if (again === true) await journal.forget(file.version, lease);
  else if (journaled === true) await journal.adopt(file, lease);
  for (const statement of session) await repeat(work.connection, file, statement);
  return interrupted ? from + 1 : from;
}

/** Reruns an earlier statement to recreate its session state, which was lost with the previous connection. */
async function repeat(connection: Connection, file: MigrationFile, statement: Statement): Promise<void> {
  try {
    await connection.query(statement.sql);
  } catch (error) {
    if (isFatal(error)) throw connectionLost({ file, statement }, error);
    const reason = `it failed when it was rerun to restore the session of an earlier run: ${reasonOf(error)}`;
    throw new MigrationFailure(file, statement, reason, { cause: error });
  }
}

/** Returns whether the next file needs a session reset. */
export function leavesTraces({ file, session }: PlannedFile, expected: Predictions): boolean {
  return session.length > 0 || file.statements.some((one) => mayLeaveTraces(one.sql, expected.known(one)));
}

function nextOf(
  file: MigrationFile,
  { index }: Statement,
  expected: Predictions,
): { statement: Statement; expected: DryRunStep } | undefined {
  const statement = file.statements[index];
  const known = statement && expected.known(statement);
  return statement && known && { statement, expected: known };
}

type Outcome =
  | { readonly kind: 'statement'; readonly statements: number }
  | { readonly kind: 'recovered'; readonly outcome: 'applied' | 'not-applied' };

function report(work: MigrationContext, file: MigrationFile, index: number, outcome: Outcome): void {
  const line = file.statements[index - 1]?.line ?? 1;
  work.progress({ version: file.version, file: file.file, statement: index, line, ...outcome });
}

/**
 * ALTER TABLE … ENGINE=InnoDB converts the rows that each server has. Where those differ, the servers would be left with
 * InnoDB tables that differ, and nothing would warn of it any more. So the primary writes its rows again afterwards.
 * Calls `run` for a statement with these changes, and then rewrites the rows of any converted table.
 * @throws MigrationFailure
 */
async function keepingRows(
  { topology, beside }: MigrationContext,
  { file, statement, changes }: StatementTask & { readonly changes: SchemaChange },
  run: () => Promise<void>,
): Promise<void> {
  const converted = topology
    ? tableChanges(changes).flatMap(({ before, after }) =>
        before && hasLocalRows(before.engine, topology) && after?.engine === 'InnoDB' ? [after.name] : [],
      )
    : [];
  for (const table of converted) {
    if (!(await wouldFireTriggers(await beside.connection(), table))) continue;
    const reason = `the rows of ${table} have to be written again after it, which would fire its triggers: drop them before this statement, and create them again after it`;
    throw new MigrationFailure(file, statement, reason);
  }
  await run();
  for (const table of converted)
    await rewriteRows(await beside.connection(), table).catch((cause: unknown) => {
      const reason = `${table} is converted, but its rows were not copied to the other servers (${quotingMessageOf(cause, reasonOf(cause))}): delete and insert them again in one transaction`;
      throw new MigrationFailure(file, statement, reason);
    });
}
