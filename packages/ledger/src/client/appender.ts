/** Appends to one log. Entries that arrive while requests are in flight are batched into the next request. */
import type { Receipt } from '../entry.ts';
import { parseNewEntry, type NewEntry } from '../new-entry.ts';
import { LedgerConflictError, LedgerRefusedError, LedgerUnavailableError } from './ledger-error.ts';
import type { LedgerRequests } from './ledger-requests.ts';

type Result = Receipt & { readonly status: number; readonly error?: string };

interface Pending extends PromiseWithResolvers<Receipt> {
  readonly entry: NewEntry;
  /** The deadline, in ms since the epoch. */
  readonly end: number;
}

/** The limits of one request, in entries and in payload characters. */
const MOST = 1_000;
const MOST_CHARACTERS = 1_000_000;
/**
 * The number of concurrent requests. With several in flight, entries reach the sequencer in time for its next batch.
 */
const AT_ONCE = 4;
/** The delay before retrying an entry whose key is held by an open transaction, in ms. */
const PAUSE = 100;

export class Appender {
  readonly #requests: LedgerRequests;
  readonly #path: string;
  #pending: Pending[] = [];
  #sending = 0;

  constructor(requests: LedgerRequests, log: string) {
    this.#requests = requests;
    this.#path = `/logs/${encodeURIComponent(log)}/batch`;
  }

  append(given: NewEntry): Promise<Receipt> {
    // An entry that can't be sent must not fail the request that it would share with others.
    const entry = parseNewEntry(given);
    if ('error' in entry) return Promise.reject(new LedgerRefusedError(entry.error, { cause: entry.status }));
    const end = Date.now() + this.#requests.timeout;
    const pending = { entry, end, ...Promise.withResolvers<Receipt>() };
    this.#add(pending);
    return pending.promise;
  }

  async #send(): Promise<void> {
    if (this.#pending.length === 0 || this.#sending >= AT_ONCE) return;
    const batch = this.#take();
    this.#sending += 1;
    try {
      const entries = batch.map(({ entry }) => entry);
      const question = { path: this.#path, method: 'POST', body: { entries } };
      const { results } = await this.#requests.ask<{ results: readonly Result[] }>(question);
      for (const [index, one] of batch.entries()) this.#settle(one, results[index]);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    } finally {
      this.#sending -= 1;
    }
    await this.#send();
  }

  #take(): Pending[] {
    let characters = 0;
    const end = this.#pending.findIndex(({ entry }, index) => {
      characters += entry.payload.length;
      return index > 0 && (index >= MOST || characters > MOST_CHARACTERS);
    });
    return this.#pending.splice(0, end === -1 ? this.#pending.length : end);
  }

  #settle(one: Pending, result: Result | undefined): void {
    const { status, error, ...receipt } = result ?? {
      status: 503,
      error: 'the response has no result for it',
    };
    const message = `${one.entry.key}: ${error}`;
    if (status === 200) one.resolve(receipt as Receipt);
    else if (status === 409) one.reject(new LedgerConflictError(message));
    else if (status < 500) one.reject(new LedgerRefusedError(message, { cause: status }));
    else if (Date.now() > one.end) one.reject(new LedgerUnavailableError(message));
    else setTimeout(() => this.#add(one), PAUSE);
  }

  #add(one: Pending): void {
    this.#pending.push(one);
    // Deferring the send lets entries from the same tick share a request.
    queueMicrotask(() => void this.#send());
  }
}
