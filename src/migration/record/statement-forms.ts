/**
 * Finds which of a statement's values may be parameters, by having the server prepare it. Nothing is executed. A
 * statement that cannot be prepared is dropped, because it may still contain user data.
 */

import type { Connection } from 'mysql2/promise';
import { isAccepted } from '../../database/server-error.ts';
import { textLiteral } from '../lint/replay/execute-text.ts';
import type { RecordedStatement } from '../lint/recording.ts';
import type { SeenStatement } from './collection.ts';
import { mayBeParameters, valuesOf, written, type Piece } from './normalise.ts';

/**
 * Returns the statement in recording format, once for each distinct parameter list. Returns none if the server rejects
 * it.
 */
export async function recordedForms(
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
export async function prepareSession(connection: Connection): Promise<void> {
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
