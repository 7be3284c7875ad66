/**
 * What a session remembers of its last statements, such as `ROW_COUNT()` and warnings. No statement sets most of these, so a server is
 * given one that has them as its result. What it cannot be given is `missing`, and guard-reads.ts checks the commands that read that. Pure.
 */
import type { Completion } from '../protocol/packets.ts';
import type { Result } from './result-reads.ts';
import type { Statement, Traits } from './statement-traits.ts';

export interface Warnings {
  /** `@@warning_count` and `@@error_count`. */
  readonly count: number;
  readonly errors: number;
  /** The rows of `SHOW WARNINGS`, in this character set. */
  readonly rows: readonly (readonly (string | null)[])[];
  readonly characterSet: string;
}

/** The results as a server has reported them. */
export interface Reported {
  readonly rowCount: number;
  readonly foundRows: number;
  /** As text, because it may be above 2^53. */
  readonly insertId: string;
  readonly lastGtid: string;
  readonly warnings: Warnings;
}

const NO_WARNINGS: Warnings = { count: 0, errors: 0, rows: [], characterSet: '' };
/** A server counts to these numbers, which takes it up to 0.2 s. Larger ones are lost. */
const MOST = { rowCount: 100_000, foundRows: 1_000_000, warnings: 1_000 } as const;
/** Warnings cannot be raised as they were, so as many with this text take their place. The server shows by its own rules how long they last. */
const PLACEHOLDER = 'holdfast: earlier warning';

export class LastResults {
  /** A value that is lost is given as its default, as it is here. */
  values: Reported = { rowCount: 0, foundRows: 0, insertId: '0', lastGtid: '', warnings: NO_WARNINGS };
  /** The results that the server lacks, and those of them that the proxy lacks too. */
  readonly missing = new Set<Result>();
  readonly #lost = new Set<Result>();
  /** The results that statements may have changed since the server has reported them. */
  readonly #changed = new Set<Result>();
  /** It follows each response. */
  rowCount = 0;
  #hasRun = false;

  isLost(result: Result): boolean {
    return this.#lost.has(result);
  }

  get mayHaveWarnings(): boolean {
    return this.#changed.has('warnings') || this.missing.has('warnings') || this.values.warnings.count > 0;
  }

  /**
   * Replaces results that have just been reported by those of a read on a replica.
   * @param theirs undefined if the replica is lost
   */
  adopt(theirs: Reported | undefined, results: ReadonlySet<Result>): void {
    const { foundRows, warnings } = theirs ?? { foundRows: 0, warnings: NO_WARNINGS };
    if (results.has('rowCount')) this.rowCount = -1;
    this.values = {
      ...this.values,
      rowCount: this.rowCount,
      ...(results.has('foundRows') && { foundRows }),
      ...(results.has('warnings') && { warnings }),
    };
    for (const result of results) {
      this.#regain(result);
      if (theirs === undefined && result !== 'rowCount') this.#lose(result);
    }
  }

  onSent({ statements }: Traits): void {
    this.#hasRun = true;
    const mayInsert = ({ kind, piece }: Statement): boolean =>
      kind === 'insert' ||
      kind === 'call' ||
      kind === 'program' ||
      /insert_id|identity/.test(piece?.code ?? '');
    if (statements.some(mayInsert)) this.#changed.add('insertId');
  }

  onResult({ affectedRows, insertId, warnings }: Completion, statement: Statement | undefined): void {
    this.rowCount = affectedRows;
    if (insertId !== 0) this.#changed.add('insertId');
    if (warnings > 0) this.#changed.add('warnings');
    if (this.missing.size === 0) return;
    this.#regain('rowCount');
    if (statement?.kind === 'select' && affectedRows === -1) this.#regain('foundRows');
  }

  onError(): void {
    this.rowCount = -1;
    this.#changed.add('warnings');
    this.#regain('rowCount');
  }

  /** A missing result stays so, unless the report shows that a statement has replaced it. */
  onReport(reported: Reported): void {
    const hasPlaceholder = reported.warnings.rows.some(
      ([, , text]) => text?.replaceAll('\0', '').includes(PLACEHOLDER) === true,
    );
    if (!hasPlaceholder) this.#regain('warnings');
    if (reported.insertId !== '0') this.#regain('insertId');
    if (reported.lastGtid !== '') this.#regain('lastGtid');
    const { lastGtid, warnings } = this.values;
    this.values = {
      ...reported,
      ...(this.missing.has('lastGtid') && { lastGtid }),
      ...(hasPlaceholder && { warnings }),
    };
    this.rowCount = reported.rowCount;
    this.#changed.clear();
    this.#hasRun = false;
  }

  /** The session has left its server after a report. */
  onLeft(hasSequenceValues: boolean): void {
    if (this.values.lastGtid !== '') this.missing.add('lastGtid');
    if (hasSequenceValues) this.#lose('sequences');
  }

  /** The server has gone without a report. */
  onCrash(hasUsedServer: boolean): void {
    this.values = { ...this.values, rowCount: this.rowCount };
    if (this.#hasRun) this.#changed.add('foundRows').add('lastGtid');
    if (this.#hasRun && this.values.warnings.count > 0) this.#changed.add('warnings');
    for (const result of this.#changed) this.#lose(result);
    this.#changed.clear();
    this.#hasRun = false;
    this.onLeft(hasUsedServer);
  }

  /** A reset of the connection keeps only `FOUND_ROWS()`. */
  afterReset(): LastResults {
    const next = new LastResults();
    next.values = { ...next.values, foundRows: this.values.foundRows };
    if (this.#hasRun || this.#changed.has('foundRows')) next.#changed.add('foundRows');
    if (this.isLost('foundRows')) next.#lose('foundRows');
    return next;
  }

  /** Whether the placeholders give the right `@@warning_count` and `@@error_count`. */
  get hasWarningCounts(): boolean {
    const { count, errors } = this.values.warnings;
    return !this.isLost('warnings') && errors <= 1 && count <= MOST.warnings;
  }

  /** Returns the statement that leaves these results, except a row count of -1. With `rowCount`, it leaves the others as they are. */
  restoreSql(which: 'all' | 'rowCount'): string {
    const rowCount = this.#restorable('rowCount');
    const found = this.#restorable('foundRows');
    const finding = findingSql(found);
    const rest = [
      `LAST_INSERT_ID(${this.isLost('insertId') ? 0 : BigInt(this.values.insertId)})`,
      ...this.#placeholders(),
    ].join(', ');
    if (which === 'all' && rowCount <= 0 && found <= 1) return `DO ${finding}, ${rest}`;
    // `DO` clears the warnings if it reads a table, and a declaration does not.
    const others =
      which === 'all' ? `DO ${finding}; DO ${rest}` : `BEGIN DECLARE none INT DEFAULT ${finding}; END`;
    const block = `BEGIN NOT ATOMIC DECLARE one INT; FOR i IN 1..${rowCount} DO SELECT 1 INTO one; END FOR; ${others}; END`;
    // Dynamic SQL is parsed in the statement's own SQL mode, on which a block's syntax depends.
    return `EXECUTE IMMEDIATE x'${Buffer.from(block).toString('hex')}'`;
  }

  #restorable(result: 'rowCount' | 'foundRows'): number {
    if (this.values[result] > MOST[result]) this.#lose(result);
    return this.isLost(result) ? 0 : this.values[result];
  }

  #placeholders(): string[] {
    const { count, errors } = this.isLost('warnings') ? { count: 1, errors: 0 } : this.values.warnings;
    if (count === 0) return [];
    this.missing.add('warnings');
    const warnings = Array.from(
      { length: Math.min(count - errors, MOST.warnings) },
      () => `_latin1'${PLACEHOLDER}' + 0`,
    );
    // `DO` succeeds despite an error, and leaves it in the list.
    const error = errors === 0 ? [] : [`EXP(999 + LENGTH(_latin1'${PLACEHOLDER}'))`];
    return [...warnings, ...error];
  }

  #lose(result: Result): void {
    this.missing.add(result);
    this.#lost.add(result);
  }

  #regain(result: Result): void {
    this.missing.delete(result);
    this.#lost.delete(result);
  }
}

/** Returns a subquery that finds this many rows in a square of numbers. The session may not have locked any table, and in a declaration, `WITH` crashes the server. */
function findingSql(rows: number): string {
  if (rows <= 1) return `(SELECT 1 FROM (SELECT 1) a LIMIT ${rows})`;
  const side = Math.ceil(Math.sqrt(rows));
  const numbers = `(SELECT 0 AS n UNION ALL VALUES ${Array.from({ length: side - 1 }, (_, n) => `(${n + 1})`).join(',')})`;
  return `(SELECT SQL_CALC_FOUND_ROWS 1 FROM ${numbers} a, ${numbers} b WHERE a.n * ${side} + b.n < ${rows} LIMIT 0)`;
}
