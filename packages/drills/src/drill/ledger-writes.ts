/** Appends to the drill's own log and keeps the receipts. Afterwards the log must match every receipt. */
import { randomUUID } from 'node:crypto';
import { sleep } from '@holdfast/base';
import type { Entry, Ledger, Receipt } from '@holdfast/ledger/client';
import { untilAcknowledged, WRITE_PAUSE, type Writes } from './writes.ts';

const LOG = 'holdfast-drill';

export class LedgerWrites implements Writes {
  readonly #ledger: Ledger;
  readonly #receipts: Receipt[] = [];
  readonly #over = new AbortController();
  #done: Promise<void> | undefined;
  failed = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  get count(): number {
    return this.#receipts.length;
  }

  async start(): Promise<void> {
    await this.#append();
    this.#done = this.#write();
  }

  next(signal: AbortSignal): Promise<boolean> {
    const underWay = this.count + 1;
    return untilAcknowledged(() => this.count > underWay, signal);
  }

  async lost(): Promise<readonly number[]> {
    await this.end();
    const entries: Entry[] = [];
    for (let from = this.#receipts[0]?.seq ?? 1; ;) {
      const page = await this.#ledger.read(LOG, from);
      const last = page.at(-1);
      if (last === undefined) return brokenReceipts(this.#receipts, entries);
      entries.push(...page);
      from = last.seq + 1;
    }
  }

  /** The entries stay, because a log is append-only. */
  async end(): Promise<void> {
    this.#over.abort();
    await this.#done;
  }

  async #write(): Promise<void> {
    while (!this.#over.signal.aborted) {
      await this.#append().catch(() => (this.failed += 1));
      await sleep(WRITE_PAUSE);
    }
  }

  async #append(): Promise<void> {
    this.#receipts.push(await this.#ledger.append(LOG, { key: randomUUID(), payload: 'drill' }));
  }
}

type Numbered = Omit<Receipt, 'log'>;

/**
 * Returns the numbers of the receipts whose entry is missing, changed, after a gap or out of order. Pure.
 * @param receipts in the order in which they were issued
 * @param entries the log from the first receipt on
 */
export function brokenReceipts(receipts: readonly Numbered[], entries: readonly Numbered[]): number[] {
  const first = receipts[0]?.seq ?? 1;
  return receipts.flatMap((receipt, index) => {
    const entry = entries[receipt.seq - first];
    const isThere = (['seq', 'time', 'key', 'hash'] as const).every(
      (name) => entry?.[name] === receipt[name],
    );
    const { seq = 0, time = '' } = receipts[index - 1] ?? {};
    return isThere && receipt.seq > seq && receipt.time > time ? [] : [receipt.seq];
  });
}
