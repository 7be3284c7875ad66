/** The proxy's own statements, which take a session from one server and set it up on the next. */
import { command, COMMAND, firstRow, integer, packet, payloadsOf, ServerError } from './protocol/packets.ts';
import { MAY_HAVE_STATE, resumeSql } from './resume-procedure.ts';
import type { OwnResponse, ServerConnection } from './server-connection.ts';
import { PLACEHOLDER, READ_RESULTS, restoreSql, unknownIn, type LastResults } from './state/last-results.ts';
import { ID_AT, LAST_PREPARED, type PreparedStatement } from './state/prepared-statement.ts';
import type { JournalEntry } from './state/session-journal.ts';
import { NO_DOUBT, type SessionState } from './state/session-state.ts';
import type { Reads } from './state/statement-traits.ts';

/** The session would not be the same any more, so its connection is closed. The message says why. */
export class CannotContinue extends Error {}

/** A session on a server. */
export interface Placement {
  readonly server: ServerConnection;
  readonly state: SessionState;
  readonly capabilities: number;
  /** The connection id that the client was given. */
  readonly id: number;
  readonly allowsMultiStatements: boolean;
}

/** With this, the server flags each result that has changed the session. */
const TRACK = 'SET SESSION session_track_state_change = ON';
/** It releases the locks that it counts, because only their names could be looked up. */
const COUNT_STATE =
  'SELECT (SELECT COUNT(*) FROM information_schema.USER_VARIABLES), RELEASE_ALL_LOCKS() LIMIT 1';

/** Prepares a session that has just logged in or was reset. The client's next command need not wait for this. */
export function beginSession({ server, id }: Placement, onError: (error: ServerError) => void): void {
  // A server of the previous release lacks the procedure.
  if (id !== server.id) server.defer(resumeSql(id, NO_DOUBT), () => undefined);
  server.defer(TRACK, onError);
}

/** A server of the previous release lacks the procedure, which matters only if there is a doubt. */
async function resume(server: ServerConnection, id: number, doubt: SessionState['doubt']): Promise<void> {
  await server.query(resumeSql(id, doubt)).catch((error: unknown) => {
    if (!(error instanceof ServerError)) throw error;
    if (error.code === MAY_HAVE_STATE)
      throw new CannotContinue('a routine, trigger or view may have left state in it');
    if (doubt.hasCrashed || doubt.lacksReport)
      throw new CannotContinue(`the stored code can't be checked: ${error.message}`);
  });
}

/**
 * Sets a session up on a server that it has just logged in to.
 * @throws CannotContinue, and ServerLost
 */
export async function arrive(placement: Placement): Promise<void> {
  const { server, state, id } = placement;
  server.batch();
  const steps = [
    server.query(TRACK),
    resume(server, id, state.doubt),
    ...state.journal.entries.flatMap((entry) => repeat(server, entry)),
    restoreResults(placement, false),
    // Until the client is told of the rollback, the status must show the transaction that it believes in.
    ...(state.isRolledBack ? [server.query('START TRANSACTION')] : []),
    ...state.nextTransaction.map(({ sql }) => server.query(sql)),
  ];
  await Promise.all(steps).catch((error: unknown) => {
    throw error instanceof ServerError
      ? new CannotContinue(`the next server has refused a setting: error ${error.code}`)
      : error;
  });
  state.doubt = NO_DOUBT;
}

function repeat(
  server: ServerConnection,
  { setting, execution, statements }: JournalEntry,
): Promise<unknown>[] {
  const prepares = (): Promise<void>[] => [...statements].map((statement) => prepareAgain(server, statement));
  if (setting === undefined) return prepares();
  if (execution === undefined) return [server.query(setting.sql), ...prepares()];
  const prepared = server.request(command(COMMAND.prepare, setting.sql), 'prepared');
  execution.writeUInt32LE(LAST_PREPARED, ID_AT);
  const executed = server.request(execution);
  server.write(packet(0, integer(COMMAND.closeStatement, 1), integer(LAST_PREPARED, 4)));
  return [prepared, executed, ...prepares()];
}

/** A statement whose table is gone would have failed at its next execution too. */
async function prepareAgain(server: ServerConnection, statement: PreparedStatement): Promise<void> {
  try {
    statement.preparedAgain(
      (await server.request(command(COMMAND.prepare, statement.sql), 'prepared')).statementId,
    );
  } catch (error) {
    if (!(error instanceof ServerError)) throw error;
    statement.failure = error;
  }
}

/** Returns the session's status, and leaves -1 in `ROW_COUNT()` as an error does. Nothing else changes. */
export function requestStatus({ server, allowsMultiStatements }: Placement): Promise<OwnResponse> {
  return server.request(packet(0, integer(COMMAND.setOption, 1), integer(allowsMultiStatements ? 0 : 1, 2)));
}

/** If the server refuses, as it does with `sql_mode = ORACLE`, the results are unknown. */
async function restoreResults(placement: Placement, isInTransaction: boolean): Promise<void> {
  const { server, state } = placement;
  // This also restores the option, which the client may have changed since its login.
  const steps = [
    requestStatus(placement),
    server.query(restoreSql(state.results, isInTransaction)),
    ...(state.results.rowCount === -1 ? [requestStatus(placement)] : []),
  ];
  await Promise.all(steps).catch((error: unknown) => {
    if (!(error instanceof ServerError)) throw error;
    state.noteResults({
      rowCount: undefined,
      foundRows: undefined,
      insertId: undefined,
      warnings: undefined,
    });
    state.lacksPlaceholder = true;
  });
}

/** What was unknown stays so, unless the server shows that a statement has replaced it. */
async function readResults({ server, state, capabilities }: Placement): Promise<LastResults> {
  const [values, list] = await Promise.all([server.query(READ_RESULTS), server.query('SHOW WARNINGS')]);
  const [rowCount, foundRows, insertId, count] = firstRow(values.bytes, capabilities);
  const before = state.results;
  const isBefore =
    state.lacksPlaceholder || payloadsOf(list.bytes).some((payload) => payload.includes(PLACEHOLDER));
  const own = count === '0' ? 'none' : list.bytes;
  return {
    rowCount: before.rowCount === undefined ? undefined : Number(rowCount),
    foundRows: before.foundRows === undefined ? undefined : Number(foundRows),
    insertId: before.insertId === undefined && insertId === '0' ? undefined : (insertId ?? undefined),
    warnings: isBefore && before.warnings !== 'none' ? before.warnings : own,
  };
}

/**
 * Takes an idle session from a server that still responds.
 * @throws CannotContinue, and ServerLost
 */
export async function depart(placement: Placement): Promise<void> {
  const { server, state, capabilities } = placement;
  if (state.unmovable !== undefined) throw new CannotContinue(state.unmovable);
  server.batch();
  const [results, counts] = await Promise.all([readResults(placement), server.query(COUNT_STATE)]);
  const [variables, locks] = firstRow(counts.bytes, capabilities);
  if (variables !== '0') throw new CannotContinue('it has user variables');
  if (locks !== '0') throw new CannotContinue('it holds a named lock');
  state.onLeft(results);
}

/**
 * Checks that a command reads no result that was lost in a move.
 * @returns the response, if the command lists the warnings of the previous server
 * @throws CannotContinue, and ServerLost
 */
export async function checkReads(placement: Placement, reads: Reads): Promise<Buffer | undefined> {
  const { state } = placement;
  const results = await readResults(placement);
  await checkSequences(placement, reads.sequences);
  const listed =
    reads.warnings === 'list' && results.warnings instanceof Buffer ? results.warnings : undefined;
  state.noteResults(listed === undefined ? results : { ...results, rowCount: -1 });
  await restoreResults(placement, state.isInTransaction);
  const unknown = unknownIn(state.results, reads);
  if (unknown !== undefined) throw new CannotContinue(`a statement reads ${unknown} of the previous server`);
  return listed;
}

/** A sequence has no previous value on a new connection. Its own error is left to the client's statement. */
async function checkSequences(
  { server, state, capabilities }: Placement,
  sequences: readonly string[],
): Promise<void> {
  for (const expression of sequences) {
    const response = await server.query(`SELECT ${expression} LIMIT 1`).catch((error: unknown) => {
      if (!(error instanceof ServerError)) throw error;
    });
    if (response && firstRow(response.bytes, capabilities)[0] === null)
      throw new CannotContinue("a statement reads a sequence's value of the previous server");
    state.knownSequences?.add(expression);
  }
}
