/** Asks a server for the whole state of a session. */
import { ServerError, type Row } from '../protocol/packets.ts';
import { CannotContinue } from '../proxy-errors.ts';
import type { ServerConnection } from '../server-connection.ts';
import {
  parseValues,
  readSql,
  valuesSql,
  variablesOf,
  type Defaults,
  type Literals,
  type Variables,
} from '../state/system-variables.ts';
import { LIST_SQL, parseUserVariables, stringsSql } from '../state/user-variables.ts';
import {
  readResults,
  REQUEST_REPORT,
  restoreResults,
  type FirstReading,
  type Placement,
} from './keep-results.ts';
import { HAS_TEMPORARY_TABLES, TEMPORARY_TABLES } from './routines.ts';
import { defaults, sequencesOf, storedCode, unlimited } from './server-catalog.ts';

const LOCKS =
  'SELECT DISTINCT CAST(LOCK_TYPE AS BINARY) FROM information_schema.METADATA_LOCK_INFO WHERE THREAD_ID = CONNECTION_ID()';
const COUNTERS = `SELECT CAST(VARIABLE_NAME AS BINARY), CAST(VARIABLE_VALUE AS BINARY) FROM information_schema.SESSION_STATUS
  WHERE VARIABLE_NAME IN (_latin1'COM_PREPARE_SQL', _latin1'COM_STMT_PREPARE', _latin1'COM_STMT_REPREPARE', _latin1'COM_STMT_CLOSE')`;
/** An idle session is not read if the server would have to count further than this to restore its results. */
const MOST_RESTORED = 10_000;

/**
 * Takes an idle session from a server that still responds.
 * @returns false if it holds something, and so stays for now
 * @throws CannotContinue, ServerError and ServerLost
 */
export async function depart(placement: Placement): Promise<boolean> {
  const { server, state } = placement;
  const first = await readResults(placement);
  if (!state.isCurrent) await readState(placement, first, true);
  state.held ??= state.lostStatement;
  if (state.held === undefined) state.onLeft(state.hasUsedServer && (await hasSequenceValues(server)));
  else await stay(placement, first);
  return state.held === undefined;
}

/**
 * Reads the state of a session that stays, so that it survives a crash.
 * @param isUrgent whether to do so even if the results cannot be restored exactly
 */
export async function refresh(placement: Placement, isUrgent: boolean): Promise<void> {
  const { results } = placement.state;
  if (!isUrgent && results.rowCount > MOST_RESTORED) return;
  const first = await readResults(placement);
  const { foundRows, warnings } = first;
  const hasOwnWarnings = warnings.count > 0 && !results.missing.has('warnings');
  if (!isUrgent && (hasOwnWarnings || foundRows > MOST_RESTORED))
    return restoreResults(placement, 'rowCount');
  await readState(placement, first, false).catch(ignoreRefusal);
  await stay(placement, first);
}

async function stay(placement: Placement, { collationOfDatabase }: FirstReading): Promise<void> {
  await Promise.all([
    placement.server.query(`SET collation_database = ${collationOfDatabase}`),
    restoreResults(placement),
  ]);
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof ServerError)) throw error;
}

async function readState(placement: Placement, first: FirstReading, isLeaving: boolean): Promise<void> {
  const { server, state } = placement;
  const isComplete = !state.isInTransaction || state.isRolledBack;
  const own = await defaults.of(server);
  const names = isLeaving ? await namesToRead(placement, own) : [...own.values.keys()];
  server.batch();
  const [{ result }, values, list, locks] = await Promise.all([
    server.query(REQUEST_REPORT),
    readValues(server, names),
    server.rows(unlimited(LIST_SQL)),
    isComplete ? heldLocks(placement, isLeaving) : undefined,
  ]);
  if (result.report !== undefined) state.onReport(result.report, false);
  const variables = variablesOf(withFirst(values, first), own, state.named);
  const userVariables = await readUserVariables(server, list);
  const unmovable =
    whyUnmovable(variables, userVariables) ?? (state.hasTableLocks ? 'it holds table locks' : locks);
  const held = unmovable ?? (isComplete ? await heldObjects(placement) : undefined);
  state.onSnapshot({ variables, userVariables: userVariables ?? new Map(), held }, isComplete);
}

function withFirst(values: Map<string, string>, first: FirstReading): Literals {
  // Two statements have the same timestamp only if the client has fixed it.
  if (values.has('timestamp') && values.get('timestamp') !== first.timestamp)
    values.set('timestamp', 'DEFAULT');
  return values.set('collation_database', first.collationOfDatabase);
}

/**
 * Reading all variables costs the server as much as the rest of a move. A switchover's pause is spared that if the session has run only
 * statements that name what they set, and no function or trigger has a `SET` at all.
 */
async function namesToRead({ server, state }: Placement, { values, unsettled }: Defaults): Promise<string[]> {
  const code = state.knowledge === 'exact' ? await storedCode.of(server).catch(ignoreRefusal) : undefined;
  const isPlain = code?.implicit.has('set') === false;
  // On its last server, it may have been given other values than the defaults.
  const earlier = state.settings.variables?.defaults.values ?? values;
  const mayDiffer = (name: string): boolean =>
    state.named.has(name) || unsettled.has(name) || earlier.get(name) !== values.get(name);
  return [...values.keys()].filter((name) => !isPlain || mayDiffer(name));
}

export async function readValues(
  server: ServerConnection,
  names: readonly string[],
): Promise<Map<string, string>> {
  return parseValues(names, await server.firstRow(readSql(names)));
}

export async function readUserVariables(
  server: ServerConnection,
  list: readonly Row[],
): Promise<Literals | undefined> {
  const sql = stringsSql(list);
  return parseUserVariables(
    list,
    sql === undefined ? { row: [], columns: [] } : await server.firstRow(unlimited(sql)),
  );
}

function whyUnmovable({ own }: Variables, userVariables: Literals | undefined): string | undefined {
  if (userVariables === undefined) return 'its user variables are larger than the proxy keeps';
  if (own.get('session_track_transaction_info')?.includes('CHARACTERISTICS') !== true)
    return 'it has changed session_track_transaction_info';
  // The server lists the names in UTF-8.
  const isUtf8 = own.get('character_set_client')?.includes('utf8') === true;
  const hasOtherNames = userVariables.keys().some((name) => /[\x80-\xFF]/.test(name));
  return !isUtf8 && hasOtherNames ? "a user variable's name is not ASCII" : undefined;
}

/** Without autocommit, a statement that begins no transaction still keeps its metadata locks. They protect nothing. */
async function heldLocks({ server, state }: Placement, isLeaving: boolean): Promise<string | undefined> {
  const rows = await server.rows(unlimited(LOCKS)).catch(async (error: unknown) => {
    // A build without the plugin can only count the named locks by releasing them.
    if (!isLeaving || !(error instanceof ServerError)) throw error;
    const [released] = await server.row(valuesSql(['RELEASE_ALL_LOCKS()']));
    if (released !== '0' || state.mayHaveHandlers) throw new CannotContinue('it holds a lock');
    return [];
  });
  const types = rows.flat();
  if (types.includes('User lock')) return 'it holds a named lock';
  return state.mayHaveHandlers && types.length > 0 ? 'it has an open handler' : undefined;
}

/** The transaction has done nothing yet, so a return to its latest savepoint changes nothing. */
async function hasSavepoint(server: ServerConnection, state: Placement['state']): Promise<boolean> {
  for (const sql of state.earlySavepoints.toReversed())
    if ((await server.query(sql).catch(ignoreRefusal)) !== undefined) return true;
  state.earlySavepoints = [];
  return false;
}

async function heldObjects({ server, state }: Placement): Promise<string | undefined> {
  if (await hasSavepoint(server, state)) return 'it has a savepoint';
  if (!state.mayHaveObjects) return undefined;
  const counters = new Map(
    (await server.rows(unlimited(COUNTERS))).map(([name, value]) => [name, Number(value)]),
  );
  const count = (name: string): number => counters.get(`COM_${name}`) ?? NaN;
  if (state.namedStatements.mayExist(count, server.statements.unclosed))
    return 'it has a statement from PREPARE';
  try {
    await server.query(unlimited(`CALL ${TEMPORARY_TABLES}()`));
    return undefined;
  } catch (error) {
    if (error instanceof ServerError && error.code === HAS_TEMPORARY_TABLES)
      return 'it has a temporary table';
    throw error;
  }
}

/** A sequence that cannot be read now may have a value too. */
async function hasSequenceValues(server: ServerConnection): Promise<boolean> {
  try {
    const values = (await sequencesOf(server)).map((name) => `LASTVAL(${name})`);
    if (values.length === 0) return false;
    const [first] = await server.row(
      `SET STATEMENT lock_wait_timeout = 0 FOR SELECT COALESCE(${values.join(', ')}) LIMIT 1`,
    );
    return first !== null;
  } catch (error) {
    ignoreRefusal(error);
    return true;
  }
}
