/** Tracks the prepared statements that a file creates, and whether they can be prepared again identically. Pure. */

import { leadingTokens } from '@holdfast/mariadb/sql';
import { leadingWords } from '../sql/allowed-statement.ts';
import type { Statement } from '../files/migration-set.ts';
import type { SessionVariables } from './session-variables.ts';

export interface TrackedPreparedStatement {
  readonly statement: Statement;
  /** Whether preparing it again would give the same text. */
  readonly isSame: boolean;
}

/** The prepared statements by lower-case name. */
export type PreparedStatements = Map<string, TrackedPreparedStatement>;

/** Updates `prepared` after a statement. `variables` must already include that statement. */
export function followPrepared(
  prepared: PreparedStatements,
  statement: Statement,
  variables: SessionVariables,
): void {
  const { verb, name } = preparation(statement.sql);
  if (verb === 'PREPARE') prepared.set(name, { statement, isSame: isPreparedAlike(statement, variables) });
  else if (verb === 'DROP') prepared.delete(name);
}

/** Returns what a statement does to a prepared statement, and that statement's lower-case name. */
export function preparation(sql: string): { verb?: 'PREPARE' | 'EXECUTE' | 'DROP'; name: string } {
  const [first = '', second = ''] = leadingWords(sql, 2);
  const name = (at: number): string => leadingTokens(sql, at + 1)[at]?.text.toLowerCase() ?? '';
  if (first === 'PREPARE') return { verb: first, name: name(1) };
  if (first === 'EXECUTE' && second !== 'IMMEDIATE') return { verb: first, name: name(1) };
  if ((first === 'DEALLOCATE' || first === 'DROP') && second === 'PREPARE')
    return { verb: 'DROP', name: name(2) };
  return { name: '' };
}

/** Returns whether the text is a literal, or is in a variable that can be set again. */
function isPreparedAlike({ sql, repeatable }: Statement, variables: SessionVariables): boolean {
  const text = leadingWords(sql, Number.POSITIVE_INFINITY).slice(3).join(' ');
  return variables.knows(sql) && (repeatable || /^(?:\?|@ (?:\w+|\?))$/.test(text));
}
