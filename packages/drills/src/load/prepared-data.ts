/** Inserts a scenario's users into the database before the load, and removes them afterwards. */
import { createConnection, type Connection } from 'mysql2/promise';
import { abortable, messageOf, OperationError, sleep, UserError } from '@holdfast/base';
import { closeConnection, connectionOptions } from '@holdfast/mariadb';
import type { Users } from './scenario/scenario.ts';

/** How long the database may be unavailable, and the pause between attempts, in ms. */
const CONNECT_TIMEOUT = 30_000;
const CONNECT_PAUSE = 500;
/** How often the removal is tried, and the pause between attempts in ms. */
const REMOVE_TRIES = 5;
const REMOVE_PAUSE = 1_000;
/** How long the database is still waited for after a second Ctrl-C, in ms. */
const IN_A_HURRY = 5_000;
/** This many characters of a statement are quoted in an error. */
const SHOWN = 200;

const LEFT = 'users of the scenario may be left in it; the next run removes them';

export interface UserDataTarget {
  /** The URL of an account that may change rows. */
  readonly url: string | undefined;
  readonly hurried: AbortSignal;
}

interface Database {
  readonly url: string;
  /** Aborted when the database is no longer waited for. */
  readonly givenUp: AbortSignal;
}

/**
 * Runs `work` with the scenario's users in the database. Leftovers of an earlier run are removed first.
 * @throws UserError for a statement that the server refuses
 */
export async function withData<Result>(
  users: Users,
  { url, hurried }: UserDataTarget,
  work: () => Promise<Result>,
): Promise<Result> {
  if (users.add.length === 0 && users.remove.length === 0) return work();
  if (url === undefined)
    throw new UserError('the scenario adds users to a database, and the application has none');
  const database = { url, givenUp: soonAfter(hurried) };
  await removed(users, database);
  try {
    await carryOut(database, users.add, users.count);
    return await work();
  } finally {
    await removed(users, database);
  }
}

function soonAfter(hurried: AbortSignal): AbortSignal {
  const late = new AbortController();
  const reason = new OperationError(`the database was not waited for, so ${LEFT}`);
  const begin = (): unknown => setTimeout(() => late.abort(reason), IN_A_HURRY).unref();
  if (hurried.aborted) begin();
  else hurried.addEventListener('abort', begin, { once: true });
  return late.signal;
}

/** The removal is retried, because the application may still be adding rows for the users' last requests. */
async function removed({ remove, count }: Users, database: Database): Promise<void> {
  for (let attempt = 1; ; attempt += 1)
    try {
      return await carryOut(database, remove, count);
    } catch (error) {
      if (attempt === REMOVE_TRIES || !(error instanceof UserError)) throw error;
      await sleep(REMOVE_PAUSE);
    }
}

async function carryOut(database: Database, statements: readonly string[], count: number): Promise<void> {
  const sql = await connected(database);
  try {
    for (const statement of [`SET @users = ${count}`, ...statements])
      await abortable(sql.query(statement).catch(refusalOf(statement)), database.givenUp);
  } finally {
    await closeConnection(sql);
  }
}

function refusalOf(statement: string): (cause: unknown) => never {
  const beginning = statement.length <= SHOWN ? statement : `${statement.slice(0, SHOWN)}...`;
  return (cause) => {
    throw new UserError(
      `the database refuses a statement of the scenario: ${messageOf(cause)}\n  ${beginning}`,
    );
  };
}

/** Connects with retries, because the server may still be overloaded or in a failover. */
async function connected({ url, givenUp }: Database): Promise<Connection> {
  const giveUp = performance.now() + CONNECT_TIMEOUT;
  for (;;)
    try {
      givenUp.throwIfAborted();
      return await createConnection(connectionOptions(url));
    } catch (cause) {
      givenUp.throwIfAborted();
      if (performance.now() > giveUp)
        throw new OperationError(`the database does not respond, so ${LEFT}`, { cause });
      await sleep(CONNECT_PAUSE);
    }
}
