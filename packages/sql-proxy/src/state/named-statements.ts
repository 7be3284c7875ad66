/** Tells whether a session still has a statement from an SQL `PREPARE`, which no server lists. Pure. */
import type { Statement } from './statement-traits.ts';

/** The session's counters `Com_NAME`. */
export type Counters = (name: 'PREPARE_SQL' | 'STMT_PREPARE' | 'STMT_REPREPARE' | 'STMT_CLOSE') => number;

const NAMED = /^(prepare|deallocate prepare|drop prepare) (\w+)(?: from\b|$)/;
const MOST_NAMES = 1_000;

export class NamedStatements {
  readonly #open = new Set<string>();
  #prepares = 0;

  onEnd({ kind, piece }: Statement, hasSucceeded: boolean): void {
    if (kind !== 'other' || piece === undefined || this.#open.size > MOST_NAMES) return;
    const [, verb, name = ''] = NAMED.exec(piece.code) ?? [];
    if (verb === 'prepare') this.#prepares += 1;
    if (hasSucceeded) this.#open[verb === 'prepare' ? 'add' : 'delete'](name);
  }

  /**
   * The names count only if the server has seen no other `PREPARE`, such as one in a procedure. Otherwise every prepare must have been
   * closed, and dynamic SQL that has failed looks like one that was not.
   * @param unclosed how many of those the protocol's own statements account for
   */
  mayExist(count: Counters, unclosed: number): boolean {
    if (count('PREPARE_SQL') === this.#prepares && this.#open.size === 0) return false;
    return count('STMT_PREPARE') - count('STMT_REPREPARE') - count('STMT_CLOSE') !== unclosed;
  }
}
