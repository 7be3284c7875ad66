/**
 * Keeps an erased value from being written to the binary logs once more. A row event holds the row as it was before the change,
 * and each replica logs it again. So an erasure is logged as a statement, which names only the row, and replicas pass it on as one.
 *
 * `binlog_row_image = NOBLOB` for the whole server is no alternative: with it, MariaDB 10.11 leaves other values on a replica
 * after REPLACE, and in the history of system-versioned tables.
 */
import { entryTable, itemTable } from './ledger-tables.ts';

export const ERASURE_PROCEDURE = 'mysql.holdfast_log_no_values';

/** Galera replicates only rows, so there the row image is reduced to the primary key and the new values. */
export const MINIMAL_IMAGE = 'SET SESSION binlog_row_image = MINIMAL';

/**
 * Each of these statements changes how the session logs, and may be refused. The first works on Holdfast's own servers,
 * and the second on any server for an account with BINLOG ADMIN.
 */
const BEFORE_ERASURE: readonly string[] = [
  // InnoDB cannot log a statement under READ COMMITTED, which `database.settings` may make the default.
  'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
  `CALL ${ERASURE_PROCEDURE}()`,
  MINIMAL_IMAGE,
];

/** The hash identifies the entry even after a restore has given its number to another one. */
export interface Erasure {
  readonly log: string;
  readonly seq: number;
  /** The payload's hash, in hex. */
  readonly hash: string;
}

/** The errors with which a server may reject `BEFORE_ERASURE`. */
const NOT_ALLOWED = new Set([
  'ER_SP_DOES_NOT_EXIST',
  'ER_PROCACCESS_DENIED_ERROR',
  'ER_DBACCESS_DENIED_ERROR',
  'ER_SPECIFIC_ACCESS_DENIED_ERROR',
]);

/** @param run runs a statement on a connection that is not used for anything else afterwards */
export async function erase(run: (sql: string) => Promise<unknown>, erasure: Erasure): Promise<void> {
  for (const sql of BEFORE_ERASURE)
    await run(sql).catch((error: unknown) => {
      if (!NOT_ALLOWED.has(Object(error).code as string)) throw error;
    });
  await run(erasureStatement(erasure));
}

/** A restore finds this statement in the archive, and repeats it. */
export function erasureStatement({ log, seq, hash }: Erasure): string {
  return `UPDATE ${entryTable} e STRAIGHT_JOIN ${itemTable} i FORCE INDEX (PRIMARY) ON i.id = e.item
    SET i.payload = NULL, i.queued = 0, e.salt = NULL WHERE e.log = x'${Buffer.from(log).toString('hex')}' AND e.seq = ${seq} AND e.payload_hash = x'${hash}'`;
}

export function erasureIn(statement: string): Erasure | undefined {
  if (!statement.startsWith(`UPDATE ${entryTable} e STRAIGHT_JOIN`)) return undefined;
  const [, log, seq, hash] =
    /e\.log = x'([0-9a-f]+)' AND e\.seq = (\d+) AND e\.payload_hash = x'([0-9a-f]{64})'$/.exec(statement) ??
    [];
  return log === undefined || hash === undefined
    ? undefined
    : { log: Buffer.from(log, 'hex').toString(), seq: Number(seq), hash };
}
