/** Classifies a failed statement, and provides the rollback and the retry delays. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import { OperationError } from '@holdfast/base';
import { errorNumber, isPausedByCopy } from '@holdfast/mariadb';
import { engineRefusal } from '@holdfast/mariadb/tables';
import { isDataChange } from '../sql/allowed-statement.ts';
import { reasonOf } from '../connection/connect.ts';
import type { RowKey } from '../journal/journal-row.ts';

/** Lock wait timeout, deadlock, and a record that changed after the transaction read it. */
const blockedErrors = new Set([1205, 1213, 1020]);
/** Failed write, full disk, full table, and unwritable temporary file. */
const noRoomErrors = new Set([3, 1021, 1026, 1114, 1878]);
/**
 * A generic storage engine error with an inner code. The codes below mean no space on the device and a failed temporary
 * file.
 */
const engineError = 1030;
const noRoomInEngine = /^Got error (?:28|59) /;
/** The warning that a rollback left changes in non-transactional tables. */
const incompleteRollback = 1196;

/** Returns whether the statement was blocked by other sessions, so that it can be retried. */
export function isBlocked(error: unknown): boolean {
  return blockedErrors.has(errorNumber(error) ?? 0) || isPausedByCopy(error);
}

/**
 * Returns the server's message, with advice for a full disk (which it reports in many ways) and for a refused engine.
 */
export function explained(error: unknown): string {
  const reason = reasonOf(error);
  const number = errorNumber(error) ?? 0;
  const refusal = engineRefusal(reason);
  if (refusal !== undefined) return `${reason} (${refusal})`;
  if (!noRoomErrors.has(number) && !(number === engineError && noRoomInEngine.test(reason))) return reason;
  return `${reason} (the server has no room to write: its disk is full, or the table has reached a limit. Free some space, then run the migrations again)`;
}

/** @returns whether the whole transaction was undone */
export async function rollBack(connection: Connection): Promise<boolean> {
  // A migration may have turned warnings off.
  await connection.query('SET SESSION max_error_count = 64');
  await connection.query('ROLLBACK');
  const [warnings] = await connection.query<RowDataPacket[]>('SHOW WARNINGS');
  return !warnings.some((warning) => Number(warning['Code']) === incompleteRollback);
}

export function connectionLost({ file, statement }: RowKey, cause: unknown): OperationError {
  return new OperationError(
    `the connection was lost at ${file.file}:${statement.line} (${reasonOf(cause)}): run the migrations again, and they resume from there`,
    { cause },
  );
}

/** The delays before each retry, in ms. Later retries use the longest one. */
const pauses = [100, 250, 500, 1_000, 2_000] as const;
const longestPauseMs = 5_000;

/** Returns the delay after this many blocked attempts, in ms. */
export function pauseBefore(attempt: number): number {
  return pauses[attempt - 1] ?? longestPauseMs;
}

/** The lock timeouts in ms: one second for a schema change (see connect.ts), and the server's usual one for DML. */
const schemaWaitMs = 1_000;
const rowWaitMs = 50_000;

/**
 * Returns how many ms of a blocked attempt were spent waiting. Altering a large table may run for hours before the
 * server needs its lock.
 */
export function blockedTime(sql: string, triedMs: number): number {
  return Math.min(triedMs, isDataChange(sql) ? rowWaitMs : schemaWaitMs);
}
