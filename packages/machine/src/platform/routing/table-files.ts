/**
 * Stores the owner tables on a machine, in one file for each service. The controller that holds the application's lock
 * is the only writer, and epochs only increase, so an epoch always identifies the same table. With handoff, tables
 * change quickly while users wait, so most are appended as deltas to a journal next to the file.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { OperationError } from '@holdfast/base';
import { readIfThere, writeJson } from '@holdfast/base/files';
import { decodeStored, encodeStored } from '@holdfast/router/handoff';
import { parseHistory, withChange, type OwnerTable, type TableChange } from '@holdfast/router/tables';
import { TableJournal } from './table-journal.ts';

/** The history is computed after this delay, by which time the table has been sent to everything that waits for it. */
const HISTORY_DELAY_MS = 250;

const SUFFIX = '.table.json';

interface StoredTable {
  readonly table: OwnerTable;
  /** The changes before `latest`, newest first. */
  readonly history: readonly TableChange[];
  /** The last change, which is added to the history once nothing is waiting for the table. */
  readonly latest?: { readonly before: OwnerTable | undefined; readonly why: Why };
}

type Why = Pick<TableChange, 'at' | 'reason'>;

export class TableFiles {
  readonly #folder: string;
  readonly #kept = new Map<string, StoredTable>();
  readonly #journals = new Map<string, TableJournal>();
  /** Serializes publishing. */
  readonly #inTurn = pLimit(1);

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Loads the published tables. */
  async open(): Promise<void> {
    for (const name of (await readdir(this.#folder)).filter((file) => file.endsWith(SUFFIX))) {
      const text = await readIfThere(join(this.#folder, name));
      const { history, ...encoded } = (JSON.parse(text ?? '') ?? {}) as { history?: unknown };
      const table = decodeStored(encoded);
      let kept: StoredTable = { table, history: parseHistory(history ?? []) };
      for (const { table: next, ...why } of await this.#journal(table.service).read(table))
        kept = { table: next, history: withChange(kept.history, kept.table, next, why) };
      this.#kept.set(table.service, kept);
    }
  }

  all(): Record<string, OwnerTable> {
    return Object.fromEntries([...this.#kept].map(([service, { table }]) => [service, table]));
  }

  get(service: string): OwnerTable | undefined {
    return this.#kept.get(service)?.table;
  }

  /** Returns the changes to a service's table, newest first. */
  history(service: string): readonly TableChange[] {
    const kept = this.#kept.get(service);
    if (kept?.latest === undefined) return kept?.history ?? [];
    const { table, latest } = kept;
    const history = withChange(kept.history, latest.before, table, latest.why);
    this.#kept.set(service, { table, history });
    return history;
  }

  /**
   * @param reason a description of the change
   * @param changes the delta as it is sent to the instances, if it is small
   * @throws OperationError when another table has been published in the meantime
   */
  async publish(table: OwnerTable, reason: string, changes?: string): Promise<void> {
    await this.#inTurn(() => this.#publish(table, reason, changes));
  }

  async #publish(table: OwnerTable, reason: string, changes: string | undefined): Promise<void> {
    const { service, epoch } = table;
    const known = this.get(service);
    if (known === table) return;
    if (epoch <= (known?.epoch ?? 0))
      throw new OperationError(
        `the owner table of ${service} is at epoch ${known?.epoch ?? 0}, epoch ${epoch} does not follow it`,
      );
    const why = { at: Date.now(), reason };
    const earlier = this.history(service);
    const journal = this.#journal(service);
    if (changes !== undefined && (await journal.add(changes, why))) {
      this.#kept.set(service, { table, history: earlier, latest: { before: known, why } });
      setTimeout(() => this.history(service), HISTORY_DELAY_MS).unref();
      return;
    }
    const history = withChange(earlier, known, table, why);
    await writeJson(join(this.#folder, `${service}${SUFFIX}`), { ...encodeStored(table), history });
    await journal.begin();
    this.#kept.set(service, { table, history });
  }

  #journal(service: string): TableJournal {
    const journal =
      this.#journals.get(service) ?? new TableJournal(join(this.#folder, `${service}.table.jsonl`));
    this.#journals.set(service, journal);
    return journal;
  }
}
