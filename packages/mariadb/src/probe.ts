/**
 * Probes a database by opening a new connection and running a statement. This serves as a server's readiness and liveness
 * check, and says nothing about replication.
 */

import { createConnection, type Connection } from 'mysql2/promise';
import { defined, type LimitUse } from '@holdfast/base';
import { skipCausalReads } from './causal-reads.ts';
import { connectionOptions } from './connection-url.ts';
import { errorNumber } from './server-error.ts';
import { timedQuery } from './timed-query.ts';
import { REPORTED_AFTER } from './activity/lock-warning.ts';
import { AWAIT_SUBMISSION } from './ledger-tables.ts';

export interface ConnectionUse extends LimitUse {
  /** The connections of each account, if there are enough for that to matter. */
  readonly byUser?: Readonly<Record<string, number>>;
  /** The prepared statements of all connections. */
  readonly prepared?: LimitUse;
  /** A statement has run for a while, or an XA transaction is prepared. */
  readonly mayBeBlocked?: boolean;
}

export type DatabaseProbeResult =
  | { readonly answers: true; readonly connections?: ConnectionUse }
  /**
   * `refused` means that the server rejected the user, password or database. `isFull` means that it has no connections
   * left.
   */
  | { readonly answers: false; readonly refused: boolean; readonly isFull?: true; readonly reason: string };

/** The error numbers for access denied and for an unknown database. */
const refusals = new Set([1045, 1044, 1049, 1698]);
const TOO_MANY_CONNECTIONS = 1040;
const CONNECTION_USE = `SELECT SUM(IF(VARIABLE_NAME = 'THREADS_CONNECTED', VARIABLE_VALUE - 1, 0)) AS used, @@max_connections AS most,
    SUM(IF(VARIABLE_NAME = 'PREPARED_STMT_COUNT', VARIABLE_VALUE, 0)) AS prepared, @@max_prepared_stmt_count AS mostPrepared
  FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME IN ('THREADS_CONNECTED', 'PREPARED_STMT_COUNT')`;
const BY_USER = 'SELECT USER AS user, COUNT(*) AS used FROM information_schema.PROCESSLIST GROUP BY USER';

/**
 * Probes once, for at most `timeoutMs`. An aborted probe counts as no response.
 * @param countsConnections whether to count the connections of the others too, which only works with MariaDB
 * @param byUserFrom from how many connections on they are also counted by account, which costs more
 * @throws UserError only for an invalid URL
 */
export async function probeDatabase(
  url: string,
  timeoutMs: number,
  signal: AbortSignal,
  { countsConnections = false, byUserFrom = Infinity } = {},
): Promise<DatabaseProbeResult> {
  const options = connectionOptions(url);
  const ended = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
  if (ended.aborted) return { answers: false, refused: false, reason: 'the probe was stopped' };
  let connection: Connection | undefined;
  const { promise: stopped, resolve: stop } = Promise.withResolvers<DatabaseProbeResult>();
  const onAbort = (): void => {
    connection?.destroy();
    stop({
      answers: false,
      refused: false,
      reason: signal.aborted ? 'the probe was stopped' : `no response within ${timeoutMs} ms`,
    });
  };
  ended.addEventListener('abort', onAbort, { once: true });
  const ask = async (): Promise<DatabaseProbeResult> => {
    connection = await createConnection({ ...options, connectTimeout: timeoutMs });
    // A SELECT would wait for the other Galera servers (see causal-reads.ts).
    if (!ended.aborted) await connection.query('SET @probe = 1');
    const connections = countsConnections
      ? await connectionUse(connection, timeoutMs / 4, byUserFrom)
      : undefined;
    if (countsConnections && connections === undefined) return { answers: true };
    // Close gracefully, because the server logs a warning for each aborted connection.
    await connection.end();
    return { answers: true, ...defined({ connections }) };
  };
  try {
    return await Promise.race([ask().catch(failedProbe), stopped]);
  } finally {
    ended.removeEventListener('abort', onAbort);
    connection?.destroy();
  }
}

/** Status variables may wait for a lock. That is no failure of the probe, so it yields undefined. */
async function connectionUse(
  connection: Connection,
  timeout: number,
  byUserFrom: number,
): Promise<ConnectionUse | undefined> {
  try {
    await skipCausalReads(connection, timeout);
    const [row] = await timedQuery(connection, { sql: CONNECTION_USE, timeout });
    const use = {
      used: Number(row?.['used']),
      most: Number(row?.['most']),
      prepared: { used: Number(row?.['prepared']), most: Number(row?.['mostPrepared']) },
      mayBeBlocked: await mayBeBlocked(connection, timeout),
    };
    if (use.used < byUserFrom) return use;
    const rows = await timedQuery(connection, { sql: BY_USER, timeout });
    return {
      ...use,
      byUser: Object.fromEntries(rows.map((one) => [String(one['user']), Number(one['used'])])),
    };
  } catch {
    return undefined;
  }
}

/** A wait for a row lock does not show in a statement's state. Neither query needs a temporary table or InnoDB's lock system. */
async function mayBeBlocked(connection: Connection, timeout: number): Promise<boolean> {
  const processes = await timedQuery(connection, { sql: 'SHOW PROCESSLIST', timeout });
  const isLong = processes.some(
    ({ Command: command, Time: seconds, Info: sql }) =>
      ['Query', 'Execute', 'Bulk_execute', 'Prepare'].includes(String(command)) &&
      Number(seconds) * 1_000 >= REPORTED_AFTER &&
      !AWAIT_SUBMISSION.startsWith(String(sql)),
  );
  return isLong || (await timedQuery(connection, { sql: 'XA RECOVER', timeout })).length > 0;
}

/** Returns whether the server is up but rejected the user, password or database. */
export function isRefusal(error: unknown): boolean {
  return refusals.has(errorNumber(error) ?? 0);
}

function failedProbe(error: unknown): DatabaseProbeResult {
  const reason = error instanceof Error && error.message !== '' ? error.message : String(error);
  const full = errorNumber(error) === TOO_MANY_CONNECTIONS ? ({ isFull: true } as const) : {};
  return { answers: false, refused: isRefusal(error), ...full, reason };
}
