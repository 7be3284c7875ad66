/** What the schema's stored code mentions, as the server has reported it: `state` if it may leave some, or a result that it may read. Pure. */
import type { Row } from '../protocol/packets.ts';

export class StoredCode {
  /** What functions, triggers, views and defaults mention, which any statement may run. */
  readonly implicit: ReadonlySet<string>;
  /** Each row is a mention, and the procedure's name or nothing. */
  readonly #rows: readonly Row[];

  constructor(rows: readonly Row[]) {
    this.#rows = rows;
    this.implicit = this.#mentionsOf((procedure) => procedure === '');
  }

  /** Returns what the procedures mention that a statement may call. Dynamic SQL may call any, and a name that is not ASCII has several spellings. */
  calledBy(sql: string): ReadonlySet<string> {
    const text = sql.toLowerCase();
    return this.#mentionsOf(
      (procedure) => text.includes(procedure) || /\bexecute\b/.test(text) || /[^\w$]/.test(procedure),
    );
  }

  #mentionsOf(isRun: (procedure: string) => boolean): Set<string> {
    const direct = this.#rows.filter(([, procedure]) => isRun(procedure ?? ''));
    const callsOthers = direct.some(([mention]) => mention === 'call');
    return new Set((callsOthers ? this.#rows : direct).map(([mention]) => mention ?? ''));
  }
}
