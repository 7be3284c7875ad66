/**
 * Sends several writes in one round trip as a compound statement, whose meaning no session setting of a migration can change. It
 * stops at the first write that fails or that misses a row which it must change. It is not prepared, because MariaDB 11.2 and
 * later parse its parts again after a table has changed, and then reject the placeholders.
 */

import type { Connection } from 'mysql2/promise';
import { errorNumber } from '@holdfast/mariadb';
import { OWN_LOCK_WAIT_SECONDS } from '../connection/change-own-table.ts';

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
/** A base backup blocks all commits at its end, so giving up would help nobody. */
export const commit: JournalWrite = {
  sql: `SET STATEMENT lock_wait_timeout = ${OWN_LOCK_WAIT_SECONDS} FOR COMMIT`,
  values: [],
};

/** The error number for a write that changed no row is this plus the write's index. MariaDB does not use this range. */
const unchanged = 31_000;

/** Runs the writes in order. It rejects with the first error, and leaves the transaction open. */
export async function writeAtOnce(connection: Connection, writes: readonly JournalWrite[]): Promise<void> {
  try {
    await connection.query(`BEGIN NOT ATOMIC ${writes.map(stepOf).join(' ')} END`);
  } catch (error) {
    throw failureOf(writes, error);
  }
}

function stepOf({ sql: template, values, otherwise }: JournalWrite, index: number): string {
  const literals = values.map(literalOf);
  const sql = template.replaceAll(/`[^`]*`|\?/g, (found) =>
    found === '?' ? (literals.shift() ?? found) : found,
  );
  if (!otherwise) return `${sql};`;
  return `${sql}; IF ROW_COUNT() <> 1 THEN ROLLBACK;
    SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = ${unchanged + index}, MESSAGE_TEXT = 'no row has been changed'; END IF;`;
}

/** Hex does not depend on the session's character set or SQL mode. A version stays readable, for `restore --before` to find it. */
function literalOf(value: JournalWrite['values'][number]): string {
  if (typeof value !== 'string') return String(value);
  return /^[\w.]+$/.test(value) ? `'${value}'` : `_utf8mb4 X'${Buffer.from(value).toString('hex')}'`;
}

function failureOf(writes: readonly JournalWrite[], error: unknown): unknown {
  return writes[(errorNumber(error) ?? 0) - unchanged]?.otherwise?.() ?? error;
}
