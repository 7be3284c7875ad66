/** Checks a command that may read a result which its server lacks. It gets the right answer, or its connection is closed. */
import { packet, payloadsOf, resultRows } from '../protocol/packets.ts';
import { CannotContinue } from '../proxy-errors.ts';
import type { ClientCommand } from '../read-command.ts';
import { asksForCursor } from '../state/prepared-statement.ts';
import { listedBy, READS_CONDITIONS, sequencesIn, withGtid, type Result } from '../state/result-reads.ts';
import type { SessionState } from '../state/session-state.ts';
import type { Traits } from '../state/statement-traits.ts';
import { readResults, restoreResults, type Placement } from './keep-results.ts';

const NAMES: Readonly<Record<Result, string>> = {
  rowCount: 'ROW_COUNT()',
  foundRows: 'FOUND_ROWS()',
  insertId: 'LAST_INSERT_ID()',
  lastGtid: '@@last_gtid',
  warnings: 'the warnings',
  sequences: "a sequence's value",
};

/** A procedure's handler reads its own warnings, and its `ROW_COUNT()` follows its own statement. */
const OF_CALLER: readonly Result[] = ['foundRows', 'insertId', 'lastGtid', 'sequences'];

export function mayReadMissing(state: SessionState, { traits }: ClientCommand): boolean {
  const { missing } = state.results;
  if (missing.size === 0 || traits === undefined) return false;
  return traits.reads?.isDisjointFrom(missing) === false || readInProcedures(state, traits).length > 0;
}

function readInProcedures({ results, storedCode }: SessionState, { statements: [first] }: Traits): Result[] {
  if (first?.kind !== 'call' && first?.kind !== 'program') return [];
  const mentions = storedCode?.calledBy(first.piece?.sql ?? '');
  return OF_CALLER.filter((result) => results.missing.has(result) && mentions?.has(result) === true);
}

/**
 * @returns the response, if the proxy has had the server give it in another way
 * @throws CannotContinue, ServerError and ServerLost
 */
export async function guardReads(
  placement: Placement,
  command: ClientCommand,
  capabilities: number,
): Promise<Buffer | undefined> {
  const { traits } = command;
  const lacking = traits === undefined ? [] : await lackingResults(placement, traits);
  const [first] = lacking;
  if (first === undefined) return undefined;
  const isCarried =
    lacking.length === 1 && traits?.statements.length === 1 && !placement.state.results.isLost(first);
  const response = isCarried ? await respond(placement, command, first, capabilities) : undefined;
  if (response === undefined)
    throw new CannotContinue(`a statement reads ${NAMES[first]} of the previous server`);
  return response;
}

/** Asks the server which of the missing results have been replaced since, and returns those that the command would read wrongly. */
async function lackingResults(placement: Placement, traits: Traits): Promise<Result[]> {
  const { server, state } = placement;
  const { results } = state;
  const pieces = traits.statements.flatMap(({ piece }) => piece ?? []);
  const sequences = results.missing.has('sequences')
    ? pieces.flatMap(({ sql }) => sequencesIn(sql, state.hasEscapes))
    : [];
  await readResults(placement);
  // An error is left to the client's statement.
  const values =
    sequences.length === 0
      ? [null]
      : await server.row(`SELECT ${[...new Set(sequences)].join(', ')} LIMIT 1`).catch(() => []);
  await restoreResults(placement, sequences.length === 0 ? 'rowCount' : 'all');
  const isAnswered = (result: Result): boolean => {
    if (result === 'sequences') return !values.includes(null);
    return (
      result === 'warnings' &&
      results.hasWarningCounts &&
      !pieces.some(({ code }) => READS_CONDITIONS.test(code))
    );
  };
  const read = [...results.missing].filter(
    (result) => traits.reads?.has(result) === true && !isAnswered(result),
  );
  return [...read, ...readInProcedures(state, traits)];
}

async function respond(
  placement: Placement,
  command: ClientCommand,
  result: Result,
  capabilities: number,
): Promise<Buffer | undefined> {
  const piece = command.traits?.statements[0]?.piece;
  if (piece === undefined) return undefined;
  if (result === 'lastGtid') return selectGtid(placement, command, piece.sql);
  return command.statement === undefined ? listWarnings(placement, piece.code, capabilities) : undefined;
}

async function selectGtid(
  { server, state }: Placement,
  { traits, statement, bytes }: ClientCommand,
  text: string,
): Promise<Buffer | undefined> {
  const sql = withGtid(text, state.hasEscapes, state.results.values.lastGtid);
  // Long data and cursors belong to the client's own statement.
  const needsOwn = statement !== undefined && (state.unfinished.has(statement) || asksForCursor(bytes));
  if (sql === undefined || needsOwn || traits?.statements[0]?.kind !== 'select') return undefined;
  state.onSent(traits);
  statement?.noteTypes(bytes);
  const response = await server.run(sql, statement?.withTypes(bytes));
  state.onResult(response.result, traits.statements[0]);
  return response.bytes;
}

/** The server gives the columns and the status, and converts the earlier rows to the session's character set. */
async function listWarnings(
  { server, state }: Placement,
  code: string,
  capabilities: number,
): Promise<Buffer | undefined> {
  const { rows, characterSet } = state.results.values.warnings;
  const shown = listedBy(code, rows);
  if (shown === undefined) return undefined;
  const literal = (text: string | null): string =>
    `_${characterSet} x'${Buffer.from(text ?? '', 'latin1').toString('hex')}'`;
  const values = shown.map((row) => `(${row.map(literal).join(', ')})`);
  // `sql_select_limit` would apply to this statement, but does not to the client's.
  const sql = `VALUES ${values.join(', ')} LIMIT ${values.length}`;
  const converted = shown.length === 0 ? [] : resultRows((await server.query(sql)).bytes, capabilities);
  const empty = await server.query('SHOW WARNINGS LIMIT 0');
  state.onResult(empty.result, undefined);
  const payloads = payloadsOf(empty.bytes).toSpliced(-1, 0, ...converted);
  return Buffer.concat(payloads.map((payload, index) => packet(index + 1, payload)));
}
