/**
 * Records the statements that an application sends for a period of time. The general log is read and emptied once a
 * second. Only statements without data are kept, and nothing is written anywhere along the way.
 */
import type { Connection } from 'mysql2/promise';
import { OperationError, sleep, UserError } from '@holdfast/base';
import { isAccepted, parseConnectionUrl, redacted } from '@holdfast/mariadb';
import { usualEscapes } from '@holdfast/mariadb/sql';
import { reasonOf } from '../connection/connect.ts';
import type { RecordedStatement } from '../lint/recording.ts';
import { textLiteral } from '../lint/replay/execute-text.ts';
import { StatementCollection, type RecordingCounts, type SeenStatement } from './collection.ts';
import { LogFollower } from './log-follower.ts';
import { mayBeParameters, valuesOf, written, type Piece } from './normalise.ts';
import { readBodies, readSchemaWords } from './schema-words.ts';
import { ServerLog } from './server-log.ts';

export interface RecordOptions {
  /** The database's URL (see connection-url.ts). Its account needs the privileges listed in server-log.ts. */
  readonly url: string;
  readonly durationMs: number;
  /** Records only these accounts. The default is all except Holdfast's own. */
  readonly accounts?: readonly string[];
  /** Stops the recording early. The result has what was seen so far. */
  readonly signal: AbortSignal;
  readonly progress: (event: RecordProgress) => void;
}

export type RecordProgress =
  | { readonly kind: 'leftover'; readonly what: string }
  | { readonly kind: 'recording' }
  | { readonly kind: 'ended' };

export interface StatementRecord {
  /** The statements, in a stable order. */
  readonly statements: readonly RecordedStatement[];
  /** `refused` counts the statements that the server could not prepare on their own. */
  readonly counts: Readonly<RecordingCounts> & { readonly refused: number };
}

const readEveryMs = 1_000;
/** How long after the recording's duration the server restores its settings by itself, in ms. */
const graceMs = 60_000;

/**
 * The server restores its settings in every case.
 * @throws UserError if privileges are missing or another recording is running, and OperationError if the connection is
 * lost
 */
export async function recordStatements(options: RecordOptions): Promise<StatementRecord> {
  const { url, durationMs, accounts, signal, progress } = options;
  const { database } = parseConnectionUrl(url);
  if (database === undefined)
    throw new UserError(`the database URL ${redacted(url)} names no database: add it after the last slash`);
  const limitSeconds = (durationMs + graceMs) / 1_000;
  const { log, leftover } = await ServerLog.open({ url, limitSeconds, signal });
  try {
    if (leftover !== undefined) progress({ kind: 'leftover', what: leftover });
    const words = await readSchemaWords(log.connection, database);
    const bodies = await readBodies(log.connection, database);
    const collection = new StatementCollection({ words, escapes: usualEscapes }, bodies);
    const follower = new LogFollower({ database, ...(accounts === undefined ? {} : { accounts }) });
    progress({ kind: 'recording' });
    await gather(log, { follower, collection }, AbortSignal.any([signal, AbortSignal.timeout(durationMs)]));
    await log.restore();
    progress({ kind: 'ended' });
    return await recordOf(log.connection, collection);
  } catch (error) {
    if (error instanceof UserError || error instanceof OperationError) throw error;
    // The server's message may quote user data, so only its code is reported.
    throw new OperationError(`the recording was interrupted: ${describeFailure(error)}`);
  } finally {
    await log.close();
  }
}

async function gather(
  log: ServerLog,
  { follower, collection }: { readonly follower: LogFollower; readonly collection: StatementCollection },
  over: AbortSignal,
): Promise<void> {
  follower.know(await log.processes());
  while (!log.isOver) {
    // The process list is read first, so that it covers every thread in the log.
    const isLast = await waitForNextRead(over);
    follower.know(await log.processes());
    for (const entry of await log.take()) {
      const sent = follower.follow(entry);
      if (sent) collection.add(sent);
    }
    if (isLast) return;
  }
  throw new OperationError('the recording was interrupted: the server has restored its general log');
}

/**
 * Waits for the next read.
 * @returns whether the recording time is over
 */
async function waitForNextRead(over: AbortSignal): Promise<boolean> {
  await sleep(readEveryMs, over);
  return over.aborted;
}

async function recordOf(connection: Connection, collection: StatementCollection): Promise<StatementRecord> {
  await prepareSession(connection);
  const statements: RecordedStatement[] = [];
  let refused = 0;
  for (const seen of collection.statements()) {
    const forms = await recordedForms(connection, seen);
    if (forms.length === 0) refused += 1;
    statements.push(...forms);
  }
  return { statements, counts: { ...collection.counts, refused } };
}

function describeFailure(error: unknown): string {
  const { code, fatal } = error as { code?: unknown; fatal?: unknown };
  const isOfServer = fatal !== true && typeof code === 'string';
  return isOfServer ? `the server refused with ${code}` : reasonOf(error);
}

/**
 * Finds which of a statement's values may be parameters, by having the server prepare it. Nothing is executed. A
 * statement that cannot be prepared is dropped, because it may still contain user data.
 * Returns the statement in recording format, once for each distinct parameter list. Returns none if the server rejects
 * it.
 */
async function recordedForms(
  connection: Connection,
  { pieces, parameters, accounts }: SeenStatement,
): Promise<RecordedStatement[]> {
  const isParameter = await parametersOf(connection, pieces);
  if (!isParameter) return [];
  const statement = written(pieces, (value) => isParameter[value] === true);
  const kinds = parameters.map((values) => values.filter((_, index) => isParameter[index] === true));
  const different = new Map(kinds.map((values) => [JSON.stringify(values), values]));
  return [...different.values()].map((values) => ({ statement, parameters: values, seen: [...accounts] }));
}

/** Sets up the session, with a short lock timeout so that a table being altered blocks nothing here. */
async function prepareSession(connection: Connection): Promise<void> {
  await connection.query(
    `SET SESSION lock_wait_timeout = 1,
       SESSION sql_mode = REPLACE(REPLACE(@@sql_mode, 'NO_BACKSLASH_ESCAPES', ''), 'ANSI_QUOTES', '')`,
  );
}

async function parametersOf(
  connection: Connection,
  pieces: readonly Piece[],
): Promise<readonly boolean[] | undefined> {
  const isTaken = (choice: readonly boolean[]): Promise<boolean> =>
    canBePrepared(
      connection,
      written(pieces, (value) => choice[value] === true),
    );
  const values = valuesOf(pieces);
  const all = mayBeParameters(pieces);
  if (await isTaken(all)) return all;
  // A value that the log did not show can only be a parameter.
  const choice = values.map(({ parameter }) => parameter.type === 'unknown');
  if (!(await isTaken(choice))) return undefined;
  for (const index of choice.keys()) {
    if (choice[index] === true || all[index] !== true) continue;
    choice[index] = true;
    if (!(await isTaken(choice))) choice[index] = false;
  }
  return choice;
}

function canBePrepared(connection: Connection, statement: string): Promise<boolean> {
  const prepared = connection.query(`PREPARE holdfast_recorded FROM ${textLiteral(statement)}`);
  return isAccepted(prepared.then(() => connection.query('DEALLOCATE PREPARE holdfast_recorded')));
}
