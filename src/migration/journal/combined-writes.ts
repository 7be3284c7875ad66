/**
 * Sends several writes in one round trip as a compound statement. The server prepares it once, and no session setting
 * of a migration can change its meaning. It stops at the first write that fails or that misses a row which it must
 * change.
 */

import type { Connection } from 'mysql2/promise';
import { errorNumber } from '../../database/server-error.ts';

export interface JournalWrite {
  readonly sql: string;
  readonly values: readonly (string | number | null)[];
  /**
   * If set, the write must change exactly one row. Otherwise the transaction is rolled back and this error is thrown.
   */
  readonly otherwise?: () => Error;
}

/** Starts a transaction, even if a migration has made the session read-only. */
export const begin: JournalWrite = { sql: 'START TRANSACTION READ WRITE', values: [] };
export const commit: JournalWrite = { sql: 'COMMIT', values: [] };

/** The error number for a write that changed no row is this plus the write's index. MariaDB does not use this range. */
const unchanged = 31_000;

/** A placeholder for text that works whatever character set a migration has chosen for the session. */
export const textPlaceholder = 'CONVERT(UNHEX(?) USING utf8mb4)';

/** Encodes the value for such a placeholder. */
export function textValue(text: string): string {
  return Buffer.from(text).toString('hex');
}

/** Runs the writes in order. It rejects with the first error, and leaves the transaction open. */
export async function writeAtOnce(connection: Connection, writes: readonly JournalWrite[]): Promise<void> {
  const values = writes.flatMap((write) => write.values);
  try {
    await connection.execute(`BEGIN NOT ATOMIC ${writes.map(stepOf).join(' ')} END`, values);
  } catch (error) {
    throw failureOf(writes, error);
  }
}

function stepOf({ sql, otherwise }: JournalWrite, index: number): string {
  if (!otherwise) return `${sql};`;
  return `${sql}; IF ROW_COUNT() <> 1 THEN ROLLBACK;
    SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = ${unchanged + index}, MESSAGE_TEXT = 'no row has been changed'; END IF;`;
}

function failureOf(writes: readonly JournalWrite[], error: unknown): unknown {
  return writes[(errorNumber(error) ?? 0) - unchanged]?.otherwise?.() ?? error;
}
