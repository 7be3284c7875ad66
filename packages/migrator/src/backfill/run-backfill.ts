/**
 * Runs one backfill statement for each chunk of a table, in ascending key order. Each chunk is committed together with
 * its last key in the journal, so each row is changed exactly once, whatever is killed. Between chunks the migrator
 * pauses for as long as the chunk took, and while the server is overloaded or a replica lags.
 *
 * A chunk is all rows between its first and last key, both read from the table just before it runs, and the next chunk
 * starts after it. A row therefore belongs to one chunk as long as its key does not change, which is verified. The
 * backfill ends with the chunk that reaches the end of the table, even if more rows arrive soon after. If the
 * application inserts faster than the backfill advances, it ends after reaching the previously last row several times.
 */

import { sleepOrThrow } from '@holdfast/base';
import { isFatal } from '@holdfast/mariadb';
import { leadingWords } from '../sql/allowed-statement.ts';
import { schemaFingerprint } from '../schema/fingerprint.ts';
import type { SchemaExpectation } from '../journal/journal-writing.ts';
import { MigrationLeaseLost } from '../locks/lease.ts';
import type { Backfill } from '../files/migration-set.ts';
import {
  settle,
  transactionAfter,
  type StatementFailure,
  type StatementTask,
  type MigrationContext,
} from '../run/run-statement.ts';
import { connectionLost, pauseBefore } from '../run/statement-error.ts';
import { tagged } from '../run/statement-tag.ts';
import { firstPace, nextPace, pauseAfter, slower, type ChunkPace } from './chunk-pace.ts';
import { backfillStatus, isProgressOf, type ChunkProgress } from './chunk-progress.ts';
import { hasRowsAfterEnd, keysOf, markLastRow, nextChunk, rememberEnd } from './chunk-rows.ts';
import { readKeyColumn, type KeyColumn } from './key-column.ts';
import { ReplicaThrottle } from './replicas.ts';
import { ServerLoad } from './server-load.ts';

/**
 * How long a chunk waits for the application's locks, in seconds. It is short because the chunk holds its own locks
 * meanwhile.
 */
const lockWaitSeconds = 1;
/** The interval between load checks while the backfill is throttled, in ms. */
const loadPauseMs = 500;

/**
 * The maximum number of passes. Each leaves far fewer rows than the one before, unless inserts outpace the backfill.
 */
const maxPasses = 5;

/** A backfill that the server would accept, but that is unsafe. */
class BackfillRefused extends Error {}

export interface BackfillTask extends StatementTask {
  readonly backfill: Backfill;
}

interface Walk {
  readonly work: MigrationContext;
  readonly task: BackfillTask & { readonly expected: SchemaExpectation };
  readonly key: KeyColumn;
}

interface Position {
  readonly progress: Omit<ChunkProgress, 'last'> & { readonly last?: string };
  readonly pace: ChunkPace;
  /** How many times the backfill has reached the key that was remembered as the table's last. */
  readonly marks: number;
  /** The table had no rows after the last chunk, or keeps growing. */
  readonly isAtEnd: boolean;
}

/** Throws like `runStatement`. */
export async function runBackfill(work: MigrationContext, task: BackfillTask): Promise<void> {
  const { connection, database, journal, lease, signal } = work;
  signal.throwIfAborted();
  const expected = task.expected ?? { before: await schemaFingerprint(connection, database) };
  await journal.starting(task, expected, lease);
  const failed = await walk(work, { ...task, expected });
  signal.throwIfAborted();
  if (failed) throw failed.error;
}

async function walk(
  work: MigrationContext,
  task: BackfillTask & { readonly expected: SchemaExpectation },
): Promise<StatementFailure | undefined> {
  try {
    const key = await readKeyColumn(work.connection, work.database, task.backfill);
    if (typeof key === 'string') throw new BackfillRefused(key);
    await work.connection.query('SET SESSION innodb_lock_wait_timeout = ?', [lockWaitSeconds]);
    return await walkChunks({ work, task, key });
  } catch (error) {
    return settleFailure(work, task, error);
  }
}

async function walkChunks({ work, task, key }: Walk): Promise<StatementFailure | undefined> {
  const load = new ServerLoad(work.connection);
  using replicas = new ReplicaThrottle(work.connection, work.replicas);
  const obstacle = async (): Promise<string | undefined> =>
    (await load.obstacle()) ?? (await replicas.obstacle());
  let position = await beginning({ work, task, key });
  let attempt = 0;
  let giveUpAt = performance.now() + work.blockedMs;
  let startedAt = performance.now();
  for (;;) {
    work.signal.throwIfAborted();
    await waitForOthers(work, task, obstacle);
    const outcome = await tryChunk({ work, task, key }, position, startedAt);
    if (outcome === 'done') return undefined;
    if ('error' in outcome) {
      work.signal.throwIfAborted();
      attempt += 1;
      if (!outcome.blocked || performance.now() > giveUpAt) return outcome;
      reportBlocked(work, task, { attempt, reason: outcome.error.reason });
      position = { ...position, pace: slower(position.pace) };
      await sleepOrThrow(pauseBefore(attempt), work.signal);
      await work.journal.starting(task, task.expected, work.lease);
      continue;
    }
    reportProgress(work, task, position, outcome.position);
    position = outcome.position;
    attempt = 0;
    startedAt = performance.now();
    giveUpAt = startedAt + work.blockedMs;
    await sleepOrThrow(pauseAfter(outcome.chunkMs, load.others), work.signal);
  }
}

/** Returns the position at which an earlier run stopped, or the start of the table. */
async function beginning({ work, task, key }: Walk): Promise<Position> {
  const { statement, backfill } = task;
  const { table, key: column } = backfill;
  const known = await work.journal.chunks(task);
  const fresh = { hash: statement.hash, table, key: column, rows: 0, total: key.rows, ms: 0 };
  const progress = known && isProgressOf(known, statement, backfill) ? known : fresh;
  await markLastRow(work.connection, key);
  return { progress, pace: firstPace(backfill.rows), marks: 0, isAtEnd: false };
}

/** Waits while the server is overloaded or a replica lags. */
async function waitForOthers(
  work: MigrationContext,
  task: StatementTask,
  obstacle: () => Promise<string | undefined>,
): Promise<void> {
  let isReported = false;
  for (;;) {
    const reason = await obstacle();
    if (reason === undefined) return;
    if (!isReported) work.progress({ kind: 'throttled', ...placeOf(task), reason });
    isReported = true;
    await sleepOrThrow(loadPauseMs, work.signal);
  }
}

interface Done {
  readonly position: Position;
  readonly chunkMs: number;
}

async function tryChunk(
  walk: Walk,
  position: Position,
  startedAt: number,
): Promise<Done | StatementFailure | 'done'> {
  const { work, task } = walk;
  try {
    return await runChunk(walk, position, startedAt);
  } catch (error) {
    return settleFailure(work, task, error);
  }
}

async function runChunk(
  walk: Walk,
  { progress, pace, marks, isAtEnd }: Position,
  startedAt: number,
): Promise<Done | 'done'> {
  const { work, task, key } = walk;
  const { connection, journal, lease } = work;
  const beganAt = performance.now();
  // This applies to one transaction only, and keeps new rows out of the chunk while its keys are compared.
  await connection.query('SET TRANSACTION ISOLATION LEVEL REPEATABLE READ');
  await connection.query('START TRANSACTION');
  const lock = changesRows(task) ? 'FOR UPDATE' : 'LOCK IN SHARE MODE';
  const chunk = isAtEnd
    ? undefined
    : await nextChunk(connection, key, { last: progress.last, rows: pace.rows, lock });
  if (!chunk) {
    const next = task.next?.expected.isSingle === false ? { file: task.file, ...task.next } : undefined;
    await journal.finish(task, lease, next);
    return 'done';
  }
  work.signal.throwIfAborted();
  await runOnChunk(walk);
  const now = performance.now();
  const done: ChunkProgress = {
    ...progress,
    last: chunk.last,
    rows: progress.rows + chunk.rows,
    ms: Math.round(progress.ms + now - startedAt),
  };
  await journal.finishChunk(task, done, lease);
  const chunkMs = performance.now() - beganAt;
  const passed = chunk.isAtMark ? marks + 1 : marks;
  const isEnd = chunk.rows < pace.rows || passed === maxPasses;
  if (chunk.isAtMark && !isEnd) await markLastRow(connection, key);
  const position = {
    progress: done,
    pace: nextPace(pace, chunkMs, task.backfill.rows),
    marks: passed,
    isAtEnd: isEnd,
  };
  return { position, chunkMs };
}

/**
 * Returns whether the statement modifies existing rows, most likely those of the chunk. INSERT and REPLACE only read
 * them.
 */
function changesRows({ statement }: StatementTask): boolean {
  return ['UPDATE', 'DELETE'].includes(leadingWords(statement.sql, 1)[0] ?? '');
}

/** Runs the statement, and checks that it neither moves rows into later chunks nor inserts any there. */
async function runOnChunk(walk: Walk): Promise<void> {
  const {
    work: { connection },
    task: { statement },
    key,
  } = walk;
  const isUpdate = leadingWords(statement.sql, 1)[0] === 'UPDATE';
  const before = isUpdate ? await keysOf(connection, key) : undefined;
  if (!isUpdate) await rememberEnd(connection, key);
  const [result] = await connection.query(tagged(statement.sql));
  if (transactionAfter(result) === 'committed')
    throw new BackfillRefused(
      'the statement commits implicitly, so its chunk would not be atomic with the journal',
    );
  if (before !== undefined && (await keysOf(connection, key)) !== before)
    throw new BackfillRefused(
      `it changes ${key.column}, the key of the backfill: rows would be processed twice or never`,
    );
  if (!isUpdate && (await hasRowsAfterEnd(connection, key)))
    throw new BackfillRefused(
      `it adds rows to ${key.table}, the table being backfilled: it would process them too and never finish`,
    );
}

async function settleFailure(
  work: MigrationContext,
  task: BackfillTask & { readonly expected: SchemaExpectation },
  error: unknown,
): Promise<StatementFailure> {
  if (error instanceof MigrationLeaseLost) throw error;
  work.signal.throwIfAborted();
  if (!(error instanceof BackfillRefused) && isFatal(error)) throw connectionLost(task, error);
  return settle(work, task, { error, expected: task.expected });
}

function placeOf({ file, statement }: StatementTask): {
  version: string;
  file: string;
  statement: number;
  line: number;
} {
  return { version: file.version, file: file.file, statement: statement.index, line: statement.line };
}

function reportBlocked(
  { progress }: MigrationContext,
  task: StatementTask,
  about: { readonly attempt: number; readonly reason: string },
): void {
  progress({ kind: 'blocked', ...placeOf(task), ...about });
}

/** Reports progress once per percent. */
function reportProgress(
  { progress }: MigrationContext,
  task: StatementTask,
  before: Position,
  after: Position,
): void {
  const percent = ({ progress: { rows, total } }: Position): number =>
    Math.floor((100 * rows) / (total || 1));
  if (percent(before) === percent(after)) return;
  progress({ kind: 'backfill', ...placeOf(task), ...backfillStatus({ ...after.progress, last: '' }) });
}
