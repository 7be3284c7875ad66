/**
 * Database access for both services. The pool connects on demand and drops dead connections, so a restart or failover
 * fails only the requests in flight. A connection is destroyed after an error, which makes the server roll back.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createPool, type Connection, type Pool } from 'mysql2/promise';

const CONNECTIONS = 4;
/** A new instance is slow for a moment, and at 1,000 requests a second it must not turn its users away for that. */
const WAITING_REQUESTS = 2_000;
/** A statement waits in the SQL proxy while a single server restarts, which takes several seconds on a cluster. */
const STATEMENT_TIMEOUT_MS = 15_000;
/** The number of attempts at a transaction, and how much the longest pause between two of them grows each time. */
const TRIES = 20;
const RETRY_PAUSE_MS = 5;

export function openPool(url: string): Pool {
  return createPool({
    uri: url,
    connectionLimit: CONNECTIONS,
    queueLimit: WAITING_REQUESTS,
    charset: 'utf8mb4',
  });
}

/** Runs one statement, and returns its rows or its result header. */
export type Sql = <T>(statement: string, values?: (string | number | null)[]) => Promise<T>;

export async function withConnection<T>(pool: Pool, work: (sql: Sql) => Promise<T>): Promise<T> {
  const connection = await pool.getConnection();
  try {
    const result = await work(sqlOn(connection));
    connection.release();
    return result;
  } catch (error) {
    // After a deadlock the server has rolled back already.
    if (isDeadlock(error)) connection.release();
    else connection.destroy();
    throw error;
  }
}

/**
 * Like `withConnection`, in a transaction that commits unless `work` throws. Deadlocks are retried. With
 * `writers: all`, Galera reports one when another server has changed the same row first, even at COMMIT. Altering a table also aborts
 * transactions that hold row locks in tables it references.
 */
export async function inTransaction<T>(pool: Pool, work: (sql: Sql) => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await transactOnce(pool, work);
    } catch (error) {
      if (attempt === TRIES || !isDeadlock(error)) throw error;
      // A random pause keeps the same transactions from colliding again.
      await sleep(Math.random() * attempt * RETRY_PAUSE_MS);
    }
  }
}

function isDeadlock(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ER_LOCK_DEADLOCK';
}

function transactOnce<T>(pool: Pool, work: (sql: Sql) => Promise<T>): Promise<T> {
  return withConnection(pool, async (sql) => {
    await sql('START TRANSACTION');
    const result = await work(sql);
    await sql('COMMIT');
    return result;
  });
}

/** Throws if the database does not respond. */
export async function checkDatabase(pool: Pool): Promise<void> {
  await withConnection(pool, (sql) => sql('SELECT 1'));
}

/** Whether the error means that the database is unavailable or busy, so that a retry may succeed. */
export function isUnavailable(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { code = '', fatal = false } = error as Error & { code?: string; fatal?: boolean };
  return fatal || RETRYABLE.has(code) || error.message === 'Queue limit reached.';
}

const RETRYABLE = new Set([
  'ECONNREFUSED',
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'PROTOCOL_CONNECTION_LOST',
  'PROTOCOL_SEQUENCE_TIMEOUT',
  'ER_CON_COUNT_ERROR',
  'ER_LOCK_DEADLOCK',
  'ER_LOCK_WAIT_TIMEOUT',
  'ER_OPTION_PREVENTS_STATEMENT', // The server is read-only, as during a failover.
  'ER_SERVER_SHUTDOWN',
  'ER_UNKNOWN_COM_ERROR', // A Galera server has lost its cluster.
]);

function sqlOn(connection: Connection): Sql {
  return async <T>(statement: string, values: (string | number | null)[] = []): Promise<T> => {
    const [rows] = await connection.query({ sql: statement, values, timeout: STATEMENT_TIMEOUT_MS });
    return rows as T;
  };
}
