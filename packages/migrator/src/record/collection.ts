/** Collects an application's distinct statements, without any user data. Its size is bounded however long it runs. */

import { ownTables } from '@holdfast/mariadb/tables';
import { leadingWords } from '../sql/allowed-statement.ts';
import type { Parameter } from '../lint/recording.ts';
import { normalise, valuesOf, written, type Piece, type NormaliseOptions } from './normalise.ts';

/** A statement as it was sent, with the account that sent it. */
export interface SentStatement {
  readonly account: string;
  readonly sql: string;
}

/** A distinct statement, with some of the kinds of values that it was seen with. */
export interface SeenStatement {
  readonly pieces: readonly Piece[];
  readonly parameters: readonly (readonly Parameter[])[];
  /** The accounts that sent it, sorted. */
  readonly accounts: readonly string[];
}

/** How many statements were seen, and why some were not kept. */
export interface RecordingCounts {
  seen: number;
  /** Statements that neither read nor write rows, such as SET and COMMIT, and statements from inside routines. */
  others: number;
  /** Statements that could not be separated into code and data. */
  unclear: number;
  /** Statements over the collection's size limit. */
  beyond: number;
}

const mostStatements = 2_000;
const mostParameters = 3;

/** A statement that reads or writes rows starts with one of these. */
const firstWords = new Set([
  'SELECT',
  'INSERT',
  'UPDATE',
  'DELETE',
  'REPLACE',
  'CALL',
  'WITH',
  'VALUES',
  '(',
]);

interface Kept {
  readonly pieces: readonly Piece[];
  readonly parameters: Map<string, readonly Parameter[]>;
  readonly accounts: Set<string>;
}

export class StatementCollection {
  readonly #reading: NormaliseOptions;
  readonly #bodies: readonly string[];
  readonly #kept = new Map<string, Kept>();
  readonly #counts: RecordingCounts = { seen: 0, others: 0, unclear: 0, beyond: 0 };

  /** @param bodies the bodies of the routines, triggers and events */
  constructor(reading: NormaliseOptions, bodies: readonly string[] = []) {
    this.#reading = reading;
    this.#bodies = bodies;
  }

  get counts(): Readonly<RecordingCounts> {
    return this.#counts;
  }

  add({ sql, account }: SentStatement): void {
    // The application's migrations never change the migrator's or the ledger's tables, so statements on those are
    // skipped.
    if (ownTables.some((table) => sql.includes(table))) return;
    this.#counts.seen += 1;
    if (!firstWords.has(leadingWords(sql, 1)[0] ?? '') || this.#bodies.some((body) => body.includes(sql))) {
      this.#counts.others += 1;
      return;
    }
    const pieces = normalise(sql, this.#reading);
    if (pieces) this.#keep(pieces, account);
    else this.#counts.unclear += 1;
  }

  /** Returns the statements, sorted by their text. */
  statements(): SeenStatement[] {
    return [...this.#kept]
      .toSorted(([a], [b]) => (a < b ? -1 : 1))
      .map(([, { pieces, parameters, accounts }]) => ({
        pieces,
        parameters: wholeFirst([...parameters].toSorted(([a], [b]) => (a < b ? -1 : 1))),
        accounts: [...accounts].toSorted(),
      }));
  }

  #keep(pieces: readonly Piece[], account: string): void {
    const text = written(pieces, () => true);
    const kept = this.#kept.get(text) ?? { pieces, parameters: new Map(), accounts: new Set() };
    if (!this.#kept.has(text)) {
      if (this.#kept.size >= mostStatements) {
        this.#counts.beyond += 1;
        return;
      }
      this.#kept.set(text, kept);
    }
    kept.accounts.add(account);
    const values = valuesOf(pieces).map(({ parameter }) => parameter);
    const key = JSON.stringify(values);
    if (kept.parameters.size < mostParameters) kept.parameters.set(key, values);
  }
}

/** Parameter lists with unknown values are used only if there is no complete one. */
function wholeFirst(kinds: readonly (readonly [string, readonly Parameter[]])[]): (readonly Parameter[])[] {
  const all = kinds.map(([, values]) => values);
  const whole = all.filter((values) => values.every(({ type }) => type !== 'unknown'));
  return whole.length > 0 ? whole : all;
}
