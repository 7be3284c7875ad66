/**
 * The driver turns on IGNORE_SPACE, as some other clients do. That allows `COUNT (*)`, but forbids unquoted table names
 * such as position or count. Other clients leave the mode off, so a statement with a syntax error is retried without
 * it.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { errorNumber, isFatal } from '@holdfast/mariadb';

const syntaxError = 1064;
const mode = 'IGNORE_SPACE';

/** Recognizes a syntax error by the server's English message. */
export function isSyntaxError(message = ''): boolean {
  return message.startsWith('You have an error in your SQL syntax');
}

/**
 * Runs `work`, which sends one statement. After a syntax error, which changes nothing, it retries without IGNORE_SPACE.
 */
export async function readEitherWay<Result>(
  connection: Connection,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (errorNumber(error) !== syntaxError) throw error;
    const outcome = await withoutIgnoredSpace(connection, () => outcomeOf(work));
    if (!outcome || errorNumber(outcome.error) === syntaxError) throw error;
    if ('error' in outcome) throw outcome.error;
    return outcome.result;
  }
}

type Outcome<Result> = { readonly result: Result; readonly error?: never } | { readonly error: unknown };

async function outcomeOf<Result>(work: () => Promise<Result>): Promise<Outcome<Result>> {
  try {
    return { result: await work() };
  } catch (error) {
    // A lost connection cannot be retried.
    if (isFatal(error)) throw error;
    return { error };
  }
}

/**
 * Runs `work` with IGNORE_SPACE off.
 * @returns undefined if the mode was not on
 */
export async function withoutIgnoredSpace<Result>(
  connection: Connection,
  work: () => Promise<Result>,
): Promise<Result | undefined> {
  const [[session]] = await connection.query<RowDataPacket[]>('SELECT @@SESSION.sql_mode AS modes');
  const modes = String(session?.['modes']).split(',');
  if (!modes.includes(mode)) return undefined;
  const choose = async (chosen: readonly string[]): Promise<void> => {
    await connection.query('SET SESSION sql_mode = ?', [chosen.join(',')]);
  };
  await choose(modes.filter((name) => name !== mode));
  const outcome = await work();
  await choose(modes);
  return outcome;
}
