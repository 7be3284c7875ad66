/** A table's full and delta encodings. Each is computed on first use, because that is slow. */
import { encodeChanges } from './table-changes.ts';
import { encodeHandoffTable } from './table-form.ts';
import type { HandoffTable } from './handoff-table.ts';

/** A delta works for an instance that has missed fewer tables than this. */
const RECENT_TABLES = 8;
/** With more entries, the full table is no larger. */
const MOST_CHANGES = 2_048;
/** A table of this many ranges, as after a start, is sent as a delta that needs no earlier table. */
const FEW_RUNS = 16;

/**
 * Whether the response to a delta is final, because it was accepted or a newer table is known. Any other response calls
 * for the full table, which makes delta support optional.
 */
export function isAboutEpoch(status: number | undefined): boolean {
  return status === 200 || status === 409;
}

export class TableEncodings {
  readonly #table: HandoffTable;
  #whole: string | undefined;
  #changes: { readonly text: string | undefined } | undefined;

  constructor(table: HandoffTable) {
    this.#table = table;
  }

  /** Computes the encoding that will be sent first. */
  prepare(): void {
    if (this.changes === undefined) this.#whole = this.whole;
  }

  get whole(): string {
    this.#whole ??= JSON.stringify(encodeHandoffTable(this.#table));
    return this.#whole;
  }

  /** The recent changes, or undefined if they would not be smaller than the full table. */
  get changes(): string | undefined {
    this.#changes ??= { text: this.#changesText() };
    return this.#changes.text;
  }

  #changesText(): string | undefined {
    const { epoch } = this.#table;
    const after = Math.max(1, epoch - RECENT_TABLES);
    const changes =
      encodeChanges(this.#table, 0, FEW_RUNS) ??
      (epoch > after ? encodeChanges(this.#table, after, MOST_CHANGES) : undefined);
    return changes && JSON.stringify(changes);
  }
}
