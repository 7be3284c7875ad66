/**
 * Runs one statement exactly once. It is in the journal before it starts, and DML is committed together with its
 * applied state. A statement that would wait for the application's locks gives up and is retried, so that no query
 * queues behind it.
 */

import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { sleepOrThrow } from '@holdfast/base';
import { isFatal } from '@holdfast/mariadb';
import { pauseSql } from '@holdfast/mariadb/activity';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { isAtomicSchemaChange, isPlainSetting, leadingWords } from '../sql/allowed-statement.ts';
import type { SecondConnection } from '../connection/second-connection.ts';
import { sendGuarded, type LargeTables } from './copy-guard.ts';
import { schemaFingerprint } from '../schema/fingerprint.ts';
import { readEitherWay } from '../sql/ignore-space.ts';
import type { SchemaExpectation } from '../journal/journal-writing.ts';
import type { Journal } from '../journal/journal.ts';
import { MigrationLeaseLost, type HeldLease } from '../locks/lease.ts';
import { warnOfLockedRows } from './locked-rows.ts';
import { MigrationFailure, isReadOnly } from '../migration-failure.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { OwnCommits } from '../journal/own-commits.ts';
import type { ReportProgress } from '../progress.ts';
import { sendSetting } from '../session-state/send-setting.ts';
import {
  blockedTime,
  connectionLost,
  explained,
  isBlocked,
  pauseBefore,
  rollBack,
} from './statement-error.ts';
import { tagged } from './statement-tag.ts';

export interface MigrationContext {
  /** The connection that runs the statements. */
  readonly connection: Connection;
  readonly beside: SecondConnection;
  readonly database: string;
  readonly journal: Journal;
  readonly lease: HeldLease;
  readonly progress: ReportProgress;
  readonly signal: AbortSignal;
  /** How long the application may block a statement, in ms. */
  readonly blockedMs: number;
  readonly large: LargeTables;
  readonly ownCommits: OwnCommits;
  /** The URLs of the replicas that a backfill waits for. */
  readonly replicas: readonly string[];
  /** The topology, if Holdfast runs the database with several servers. */
  readonly topology?: SeveralServers | undefined;
  /** No version of the application uses the database yet. */
  readonly isUnused?: boolean;
}

export interface StatementTask {
  readonly file: MigrationFile;
  readonly statement: Statement;
  /** The shadow's prediction. Without one, the schema is read before the statement runs. */
  readonly expected?: SchemaExpectation;
  /** The file's next statement, if it has a prediction. */
  readonly next?: { readonly statement: Statement; readonly expected: SchemaExpectation };
  /** Runs once the statement is committed, and before the journal counts it as applied. */
  readonly afterwards?: (() => Promise<void>) | undefined;
}

/**
 * Runs `task` and records it in the journal. It rejects with the signal's reason if it is aborted.
 * @throws MigrationFailure if the server rejects the statement
 * @throws OperationError if the connection is lost; the next run then determines the outcome
 */
export async function runStatement(work: MigrationContext, task: StatementTask): Promise<void> {
  await warnOfLockedRows(work, task);
  let blockedMs = 0;
  for (let attempt = 1; ; attempt += 1) {
    work.signal.throwIfAborted();
    const startedAt = performance.now();
    const failure = await tryStatement(work, task);
    if (!failure) return;
    work.signal.throwIfAborted();
    blockedMs += blockedTime(task.statement.sql, performance.now() - startedAt);
    if (!failure.blocked || blockedMs > work.blockedMs) throw failure.error;
    const { file, statement } = task;
    work.progress({
      kind: 'blocked',
      version: file.version,
      file: file.file,
      statement: statement.index,
      line: statement.line,
      attempt,
      reason: failure.error.reason,
    });
    await Promise.all([
      sleepOrThrow(pauseBefore(attempt), work.signal),
      showPause(work, statement, pauseBefore(attempt)),
    ]);
    blockedMs += pauseBefore(attempt);
  }
}

/** Lets `database top` see which statement is blocked, and so by whom. */
async function showPause({ beside }: MigrationContext, { sql }: Statement, ms: number): Promise<void> {
  await beside
    .connection()
    .then((connection) => connection.query(pauseSql(Buffer.from(sql), ms / 1_000)))
    .catch(() => undefined);
}

/**
 * Reads the fingerprint on the second connection, which is unaffected by the file's settings and by temporary tables
 * that hide real ones.
 */
async function fingerprintNow({ beside, database }: MigrationContext): Promise<string> {
  return schemaFingerprint(await beside.connection(), database);
}

export interface StatementFailure {
  /** Nothing was applied, and the statement can be retried. */
  readonly blocked: boolean;
  readonly error: MigrationFailure;
}

async function tryStatement(
  work: MigrationContext,
  task: StatementTask,
): Promise<StatementFailure | undefined> {
  let expected = task.expected;
  let mayBeCommitted = false;
  try {
    expected ??= { before: await fingerprintNow(work) };
    await open(work, { ...task, expected });
    work.signal.throwIfAborted();
    const sent = transactionAfter(await send(work, task));
    const transaction = task.afterwards ? 'committed' : sent;
    mayBeCommitted = transaction !== 'open';
    if (task.afterwards) await work.connection.query('COMMIT').then(task.afterwards);
    await finish(work, { ...task, expected }, transaction);
    return undefined;
  } catch (error) {
    if (error instanceof MigrationLeaseLost || error === work.signal.reason) throw error;
    if (isFatal(error)) throw connectionLost(task, error);
    return await settle(work, task, { error, expected, mayBeCommitted });
  }
}

/** Opens the statement's transaction. Its journal row is either already committed or part of that transaction. */
async function open(
  { journal, lease, ownCommits }: MigrationContext,
  task: StatementTask & { readonly expected: SchemaExpectation },
): Promise<void> {
  const { expected, statement } = task;
  if (expected.isSingle === true) return journal.openChange(task, expected, lease);
  if (ownCommits.suffices(statement.sql)) return journal.openData(task, expected, lease);
  await journal.starting(task, expected, lease);
  await journal.beginning(task, lease);
}

/** @returns the server's response */
async function send(work: MigrationContext, task: StatementTask): Promise<unknown> {
  const { sql } = task.statement;
  const plain = (text: string): Promise<unknown> =>
    readEitherWay(work.connection, async () => (await work.connection.query(tagged(text)))[0]);
  return isPlainSetting(sql) ? sendSetting(work.connection, sql) : sendGuarded(work, plain, task);
}

/** Records the statement as applied, in the same commit if its transaction is still open. */
async function finish(
  { journal, lease, ownCommits }: MigrationContext,
  task: StatementTask & { readonly expected: SchemaExpectation },
  transaction: TransactionState,
): Promise<void> {
  ownCommits.ran(task.statement.sql, task.expected);
  if (transaction === 'committed' && isEvident(task.expected)) {
    journal.deferApplied(task);
    return;
  }
  const { file, next } = task;
  const needsRow = next?.expected.isSingle === false && !ownCommits.suffices(next.statement.sql);
  const begins = transaction === 'open' && needsRow ? { file, ...next } : undefined;
  await journal.finish(task, lease, begins);
}

/** Returns whether the schema alone would prove after a crash that the statement was applied. See recovery.ts. */
function isEvident({ before, after, isSingle }: SchemaExpectation): boolean {
  return isSingle === true && after !== undefined && after !== before;
}

export type TransactionState = 'open' | 'committed' | 'unknown';

const statusInTransaction = 1;

/** Reads the transaction state from the protocol's SERVER_STATUS_IN_TRANS flag. */
export function transactionAfter(result: unknown): TransactionState {
  const { serverStatus } = result as Partial<ResultSetHeader>;
  if (serverStatus === undefined) return 'unknown';
  return (serverStatus & statusInTransaction) === 0 ? 'committed' : 'open';
}

interface FailedAttempt {
  readonly error: unknown;
  readonly expected: SchemaExpectation | undefined;
  /** The statement itself has succeeded, and may have ended its transaction. The error is the journal's. */
  readonly mayBeCommitted?: boolean;
}

/** Rolls back what it can, and records the outcome in the journal. A row that stays `running` is judged by the next run. */
export async function settle(
  work: MigrationContext,
  task: StatementTask,
  attempt: FailedAttempt,
): Promise<StatementFailure> {
  const { error, expected } = attempt;
  const reason = explained(error);
  const wrap = (text: string): MigrationFailure =>
    new MigrationFailure(task.file, task.statement, text, { cause: error });
  try {
    const undone = await rollBack(work.connection);
    const blocked = isBlocked(error);
    if (expected === undefined) return { blocked, error: wrap(reason) };
    if (undone && (await leftNothing(work, task, attempt))) {
      await work.journal.failed(task, { expected, message: reason }, work.lease);
      return { blocked, error: wrap(reason) };
    }
  } catch (second) {
    if (isFatal(second) && !(second instanceof MigrationLeaseLost)) throw connectionLost(task, second);
    throw second;
  }
  return { blocked: false, error: wrap(`${reason}; a part of the statement may have been applied`) };
}

/** A single statement that fails has done nothing, but one that runs other statements may have completed some. */
async function leftNothing(
  work: MigrationContext,
  task: StatementTask,
  { error, expected, mayBeCommitted }: FailedAttempt,
): Promise<boolean> {
  const { sql } = task.statement;
  if (!(await work.journal.hasBegun(task))) return true;
  // MariaDB reports an error for a schema change that it has applied, if `read_only` is set just before its last commit.
  if (mayBeCommitted === true || isReadOnly(error)) return false;
  if (task.expected?.isSingle ?? isAtomicSchemaChange(sql)) return true;
  return !runsOthers(sql) && (await fingerprintNow(work)) === expected?.before;
}

function runsOthers(sql: string): boolean {
  return ['CALL', 'BEGIN', 'EXECUTE'].includes(leadingWords(sql, 1)[0] ?? '');
}
