/** Sets a session up on a server, and reads it back to compare. */
import { ServerError, STATUS } from '../protocol/packets.ts';
import { CannotContinue } from '../proxy-errors.ts';
import type { ServerConnection } from '../server-connection.ts';
import { NamedStatements } from '../state/named-statements.ts';
import type { PreparedStatement } from '../state/prepared-statement.ts';
import type { SettingsAt, SettingsLog } from '../state/settings-log.ts';
import {
  differenceIn,
  PARSING,
  setSql,
  valuesToSet,
  type Defaults,
  type Literals,
  type Variables,
} from '../state/system-variables.ts';
import { assignSql, LIST_SQL } from '../state/user-variables.ts';
import { readResults, requestStatus, restoreResults, type Placement } from './keep-results.ts';
import { readUserVariables, readValues } from './read-state.ts';
import { defaults, storedCode, unlimited } from './server-catalog.ts';

/** With this, the server reports each change of the session, and the transaction's settings and table locks. */
export const TRACK =
  'SET SESSION session_track_state_change = ON, session_track_transaction_info = CHARACTERISTICS';

/**
 * Gives a session's state to a server that it has just logged in to.
 * @throws CannotContinue, and ServerLost
 */
export async function arrive(placement: Placement): Promise<void> {
  placement.state.namedStatements = new NamedStatements();
  try {
    await checkStoredCode(placement);
    await setUp(placement, await defaults.of(placement.server));
  } catch (error) {
    throw error instanceof ServerError
      ? new CannotContinue(`the next server has refused its state: error ${error.code}`)
      : error;
  }
}

/** After a crash, nobody can ask the old server what stored code has left. Nor does a statement's text show what such code reads. */
async function checkStoredCode({ server, state }: Placement): Promise<void> {
  const missing = [...state.results.missing].filter(
    (result) => result === 'insertId' || result === 'lastGtid' || result === 'sequences',
  );
  if (!state.hasRun && missing.length === 0) return;
  state.storedCode = await storedCode.of(server);
  const { implicit } = state.storedCode;
  if (state.hasRun && implicit.has('state'))
    throw new CannotContinue('a function, trigger or view may have left state in it');
  if (missing.some((result) => implicit.has(result)))
    throw new CannotContinue('a function, trigger, view or default may read a result of the previous server');
  state.hasRun = false;
}

/** It sends everything at once, in order, and then waits for the responses. */
async function setUp(placement: Placement, next: Defaults): Promise<void> {
  const { server, state } = placement;
  const { settings, userVariables } = state;
  const byLog = Map.groupBy(state.statements.values(), (statement) => statement.settings?.log);
  server.batch();
  const steps: Promise<unknown>[] = settings.variables === undefined ? [server.query(TRACK)] : [];
  steps.push(...prepareEarlier(placement, byLog, next));
  const wanted = valuesOf(settings.variables, next);
  steps.push(setValues(server, wanted, next), ...assignSql(userVariables).map((sql) => server.query(sql)));
  steps.push(compare(server, wanted, userVariables));
  // Their comparison takes a second round trip, before which they must not change.
  if (userVariables.size > 0) await Promise.all(steps);
  await Promise.all([
    ...steps,
    ...replay(server, settings, byLog.get(settings) ?? [], settings.changes.length),
    // Until the client is told of the rollback, the status must show the transaction that it believes in.
    state.isRolledBack && server.query(`START TRANSACTION${accessOf(state.status)}`),
    state.results.rowCount !== -1 && requestStatus(placement),
    restoreResults(placement),
  ]);
}

/** Prepares the statements from before the last report, each under its own settings. */
function prepareEarlier(
  { server, state: { settings } }: Placement,
  byLog: ReadonlyMap<SettingsLog | undefined, PreparedStatement[]>,
  next: Defaults,
): Promise<unknown>[] {
  // A log that begins at the login has had the defaults of the first report.
  const atLogin = settings.variables && { ...settings.variables, own: new Map() };
  return [...byLog].flatMap(([log, statements]) =>
    log === undefined || log === settings
      ? []
      : [
          setValues(server, valuesOf(log.variables ?? atLogin, next), next),
          ...replay(server, log, statements),
        ],
  );
}

function accessOf(status: number): string {
  return (status & STATUS.inReadOnlyTransaction) === 0 ? '' : ' READ ONLY';
}

function valuesOf(variables: Variables | undefined, next: Defaults): Literals {
  return variables === undefined ? new Map() : valuesToSet(variables, next);
}

export async function setValues(server: ServerConnection, values: Literals, next?: Defaults): Promise<void> {
  if (values.size > 0) await Promise.all(setSql(values, next?.collations).map((sql) => server.query(sql)));
}

async function compare(server: ServerConnection, values: Literals, userVariables: Literals): Promise<void> {
  const [found, list] = await Promise.all([
    values.size === 0 ? values : readValues(server, [...values.keys()]),
    userVariables.size === 0 ? [] : server.rows(unlimited(LIST_SQL)),
  ]);
  const name = differenceIn(found, values);
  if (name !== undefined) throw new CannotContinue(`its ${name} differs on the next server`);
  if (differenceIn((await readUserVariables(server, list)) ?? new Map(), userVariables) !== undefined)
    throw new CannotContinue('a user variable differs on the next server');
}

/** Repeats a log's changes up to its last statement or `length`, and prepares each statement at its place among them. */
function replay(
  server: ServerConnection,
  log: SettingsLog,
  statements: readonly PreparedStatement[],
  length = 0,
): Promise<unknown>[] {
  const byPlace = Map.groupBy(statements, ({ settings }) => settings?.length ?? 0);
  const steps: Promise<unknown>[] = [];
  for (let place = 0; place <= Math.max(length, ...byPlace.keys()); place += 1) {
    const change = log.changes[place - 1];
    if (change !== undefined) steps.push(server.run(change.sql, change.execution));
    const here = byPlace.get(place);
    if (here !== undefined) steps.push(prepareAll(server, here));
  }
  return steps;
}

/** A statement whose table is missing, such as a temporary one, gets another attempt when the client uses it. */
async function prepareAll(server: ServerConnection, statements: readonly PreparedStatement[]): Promise<void> {
  const attempts = Promise.allSettled(
    statements.map((statement) => server.prepare(statement.sql, statement)),
  );
  const [parsing] = await Promise.all([readValues(server, PARSING), attempts]);
  for (const statement of statements)
    statement.parsing = server.statements.has(statement) ? undefined : parsing;
}

/** @throws ServerError that the client's command gets, and ServerLost */
export async function prepareLate(placement: Placement, statement: PreparedStatement): Promise<void> {
  const { server } = placement;
  await readResults(placement);
  const current = await readValues(server, PARSING);
  await setValues(server, statement.parsing ?? current);
  // The error of a failed attempt stays in the list of warnings, as that of an execution would.
  await server.prepare(statement.sql, statement).finally(() => setValues(server, current));
  await restoreResults(placement);
}

/** Gives another connection the settings with which a session has parsed a statement. */
export async function copySettings(server: ServerConnection, { log, length }: SettingsAt): Promise<void> {
  await Promise.all([
    setValues(server, log.variables?.own ?? new Map(), log.variables?.defaults),
    ...replay(server, log, [], length),
  ]);
}
