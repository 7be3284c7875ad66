/**
 * What a session remembers of its last statements: `ROW_COUNT()`, `FOUND_ROWS()`, `LAST_INSERT_ID()` and warnings. No statement sets
 * most of these, so the next server runs one that has them as its result. Pure.
 */
import type { Reads } from './statement-traits.ts';

/** Each is undefined if it is not known. */
export interface LastResults {
  readonly rowCount: number | undefined;
  readonly foundRows: number | undefined;
  /** As text, because it may be above 2^53. */
  readonly insertId: string | undefined;
  /** The response to `SHOW WARNINGS`. */
  readonly warnings: Buffer | 'none' | undefined;
}

export const NO_RESULTS: LastResults = { rowCount: 0, foundRows: 0, insertId: '0', warnings: 'none' };

/** The server counts to these numbers, which takes it up to 0.2 s. Larger ones become unknown. */
const MOST_AFFECTED_ROWS = 100_000;
const MOST_FOUND_ROWS = 1_000_000;

/**
 * Warnings cannot be raised as they were, so one with this text takes their place. The server then shows by its own rules whether
 * they would still be there.
 */
export const PLACEHOLDER = 'holdfast: warnings of the previous server';

/** It reads no table, which would clear the warnings. Without a limit, `sql_select_limit` would apply. */
export const READ_RESULTS = 'SELECT ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID(), @@warning_count LIMIT 1';

export function restorable(results: LastResults): LastResults {
  const atMost = (value: number | undefined, most: number): number | undefined =>
    value !== undefined && value <= most ? value : undefined;
  const { rowCount, foundRows } = results;
  return {
    ...results,
    rowCount: atMost(rowCount, MOST_AFFECTED_ROWS),
    foundRows: atMost(foundRows, MOST_FOUND_ROWS),
  };
}

/**
 * Returns the statement that leaves these results, except a row count of -1.
 * @param isInTransaction whether the client has one open. Otherwise the statement ends the one that it may have begun itself.
 */
export function restoreSql(results: LastResults, isInTransaction: boolean): string {
  const { rowCount = 0, foundRows = 0, insertId = '0', warnings } = results;
  // This needs no table, which the session might not have locked.
  const rows = `JSON_TABLE(CONCAT('[', REPEAT('0,', ${foundRows}), '0]'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS counted`;
  const steps = [
    'DECLARE one INT',
    `FOR i IN 1..${rowCount} DO SELECT 1 INTO one LIMIT 1; END FOR`,
    `DO (SELECT SQL_CALC_FOUND_ROWS 1 FROM ${rows} WHERE n > 1 LIMIT 0)`,
    `SET last_insert_id = ${BigInt(insertId)}`,
    ...(isInTransaction ? [] : ['COMMIT AND NO CHAIN NO RELEASE']),
    ...(warnings === 'none' ? [] : [`SIGNAL SQLSTATE '01000' SET MESSAGE_TEXT = '${PLACEHOLDER}'`]),
  ];
  return `BEGIN NOT ATOMIC ${steps.join('; ')}; END`;
}

const FUNCTIONS = {
  rowCount: 'ROW_COUNT()',
  foundRows: 'FOUND_ROWS()',
  insertId: 'LAST_INSERT_ID()',
} as const;

function unknownValueIn(results: LastResults, reads: Reads): string | undefined {
  const key = (['rowCount', 'foundRows', 'insertId'] as const).find(
    (one) => reads[one] && results[one] === undefined,
  );
  return key && FUNCTIONS[key];
}

/** Returns what a command would read wrongly, if anything. */
export function unknownIn(results: LastResults, reads: Reads): string | undefined {
  const unknown = unknownValueIn(results, reads);
  if (unknown !== undefined) return unknown;
  if (reads.warnings === undefined || results.warnings === 'none') return undefined;
  return reads.warnings === 'list' && results.warnings !== undefined ? undefined : 'the warnings';
}
