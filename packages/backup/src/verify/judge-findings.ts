/** Tells real differences from those that come of reading the live database while it changed. Pure. */
import type { Transaction } from '@holdfast/mariadb-ha/backup';
import { mentions } from '../archive/dependent-statements.ts';

export interface Finding {
  /** `unlocked rows` are those of a table without a snapshot. A `changed` table could not be read at all. */
  readonly kind: 'definition' | 'rows' | 'unlocked rows' | 'sequence' | 'changed';
  /** Such as `table orders` or `trigger audit`. */
  readonly object: string;
  /** The table, if its content differs. */
  readonly table?: string;
  /** The table's database, by default the main one. */
  readonly database?: string;
  /** It continues the object's name. It may have keys, so it is never stored. */
  readonly detail: string;
}

export interface Verdict {
  readonly differing: readonly Finding[];
  /** These could not be compared. */
  readonly unsettled: readonly Finding[];
}

export class Judge {
  readonly #database: string;
  readonly #differing: Set<Finding>;
  readonly #unsettled = new Set<Finding>();

  constructor(findings: readonly Finding[], database: string) {
    this.#differing = new Set(findings);
    this.#database = database;
    this.#excuse(({ kind }) => kind === 'changed');
  }

  /** Takes a transaction that committed while the live database was read. */
  see({ schemaChange = '', tables }: Pick<Transaction, 'schemaChange' | 'tables'>): void {
    const isWritten = ({ table, database = this.#database }: Finding): boolean =>
      tables.has(`${database}.${table}`);
    // A sequence in use has no value at any position, so its definition is all there is to compare.
    for (const finding of this.#differing)
      if (finding.kind === 'sequence' && isWritten(finding)) this.#differing.delete(finding);
    this.#excuse((finding) => finding.kind === 'unlocked rows' && isWritten(finding));
    // One statement can change the definitions of objects that it does not name, such as a table's triggers.
    if (!/^XA |^$/.test(schemaChange))
      this.#excuse(({ table }) => table === undefined || mentions(schemaChange, table));
  }

  /** Takes a table whose values a replayed statement has recomputed, which the next base backup ends. */
  seeDependent(name: string): void {
    this.#excuse(({ table }) => table === name);
  }

  #excuse(isExcused: (finding: Finding) => boolean): void {
    for (const finding of this.#differing)
      if (isExcused(finding) && this.#differing.delete(finding)) this.#unsettled.add(finding);
  }

  get verdict(): Verdict {
    return { differing: [...this.#differing], unsettled: [...this.#unsettled] };
  }
}
