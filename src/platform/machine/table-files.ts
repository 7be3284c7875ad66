/**
 * The owner tables of a machine, one file a service. The controller that holds the application's lock is
 * the only writer; an epoch only grows, so it means one table for ever. Tables under which sessions are handed over follow
 * each other quickly, while users wait: most are written as what they change, into a journal beside the file.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { OperationError } from '../../base/errors.ts';
import { decodeStored, encodeStored } from '../../routing/hand-over/stored-table.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import { parseHistory, withChange, type TableChange } from '../../routing/table-history.ts';
import { readIfThere, writeJson } from '../../base/files.ts';
import { TableJournal } from './table-journal.ts';

/** By then whoever waits for a table has been sent it. */
const TOLD_AFTER_MS = 250;

const SUFFIX = '.table.json';

interface Kept {
  readonly table: OwnerTable;
  /** What became of it, the last change first, up to the table before `latest`. */
  readonly history: readonly TableChange[];
  /** To be added to the history once nobody waits for the table. */
  readonly latest?: { readonly before: OwnerTable | undefined; readonly why: Why };
}

type Why = Pick<TableChange, 'at' | 'reason'>;

export class TableFiles {
  readonly #folder: string;
  readonly #kept = new Map<string, Kept>();
  readonly #journals = new Map<string, TableJournal>();
  /** Tables are published one after the other. */
  #publishing: Promise<void> = Promise.resolve();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Reads what was published so far. */
  async open(): Promise<void> {
    for (const name of (await readdir(this.#folder)).filter((file) => file.endsWith(SUFFIX))) {
      const text = await readIfThere(join(this.#folder, name));
      const { history, ...encoded } = (JSON.parse(text ?? '') ?? {}) as { history?: unknown };
      const table = decodeStored(encoded);
      let kept: Kept = { table, history: parseHistory(history ?? []) };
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

  /** What became of a table, the last change first. */
  history(service: string): readonly TableChange[] {
    const kept = this.#kept.get(service);
    if (kept?.latest === undefined) return kept?.history ?? [];
    const { table, latest } = kept;
    const history = withChange(kept.history, latest.before, table, latest.why);
    this.#kept.set(service, { table, history });
    return history;
  }

  /**
   * @param reason of the change, for people
   * @param changes how instances are told what has changed, if that is not much
   * @throws OperationError when another table has been published meanwhile
   */
  async publish(table: OwnerTable, reason: string, changes?: string): Promise<void> {
    const published = this.#publishing.then(() => this.#publish(table, reason, changes));
    this.#publishing = published.catch(() => undefined);
    await published;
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
      setTimeout(() => this.history(service), TOLD_AFTER_MS).unref();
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
