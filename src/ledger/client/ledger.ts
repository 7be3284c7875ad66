/** The application's ledger, for a service in TypeScript or JavaScript. Others use the same HTTP, see docs/ledger.md. */
import { sleep } from '../../base/sleep.ts';
import type { Entry, Receipt } from '../entry.ts';
import type { Divergence } from '../divergence.ts';
import type { NewEntry } from '../new-entry.ts';
import { Appender } from './appender.ts';
import { LedgerRefusedError, LedgerUnavailableError } from './ledger-error.ts';
import { LedgerRequests } from './ledger-requests.ts';
import type { ConsistencyProof, InclusionProof } from './proofs.ts';
import { readEvents } from './read-events.ts';
import { sendByHttp, type Send } from './send.ts';

export interface LedgerOptions {
  /** Default: LEDGER_URL of the environment. */
  readonly url?: string;
  /** How long a request is tried; ms. */
  readonly timeout?: number;
  /** By what requests are sent, such as `fetch`; default: `node:http`. */
  readonly fetch?: Send;
}

export interface LogState {
  readonly log: string;
  readonly size: number;
  /** Of its last entry. */
  readonly time: string;
  /** The key that checks its checkpoints. It is missing only for a log that has none, see the limits in docs/ledger.md. */
  readonly publicKey: string;
}

const TIMEOUT = 30_000;
/** How long one request waits for a receipt. */
const WAIT_SECONDS = 5;
/** Until a broken stream is begun anew; ms. */
const PAUSE = 250;

export class Ledger {
  readonly #requests: LedgerRequests;
  readonly #appenders = new Map<string, Appender>();

  constructor({
    url = process.env['LEDGER_URL'],
    timeout = TIMEOUT,
    fetch: send = sendByHttp,
  }: LedgerOptions = {}) {
    if (url === undefined)
      throw new TypeError('LEDGER_URL is not set: holdfast.yaml needs `ledger: { store: database }`');
    this.#requests = new LedgerRequests(url, timeout, send);
  }

  /**
   * Resolves once the entry is in the log for good. The same key gives the same receipt, however often it is sent.
   * @throws LedgerConflictError when the key has another payload, LedgerUnavailableError when nobody knows yet
   */
  append(log: string, entry: NewEntry): Promise<Receipt> {
    const appender = this.#appenders.get(log) ?? new Appender(this.#requests, log);
    this.#appenders.set(log, appender);
    return appender.append(entry);
  }

  async state(log: string): Promise<LogState> {
    return this.#requests.ask({ path: pathOf(log) });
  }

  /** Entries from `from` on, 1,000 at most, and fewer when they are long: only an empty answer is the end. */
  async read(log: string, from = 1, limit = 1_000): Promise<Entry[]> {
    const path = pathOf(log, `/entries?from=${from}&limit=${limit}`);
    return (await this.#requests.ask<{ entries: Entry[] }>({ path })).entries;
  }

  /**
   * The receipt of an entry that was submitted with the application's own data, once it has its number.
   * @throws LedgerUnavailableError when it has none in time
   */
  async receipt(log: string, key: string, signal?: AbortSignal): Promise<Receipt> {
    const path = pathOf(log, `/receipts/${encodeURIComponent(key)}?wait=${WAIT_SECONDS}`);
    const end = Date.now() + this.#requests.timeout;
    for (;;) {
      try {
        return await this.#requests.ask({ path }, signal);
      } catch (error) {
        const isToCome = error instanceof LedgerRefusedError && error.cause === 404;
        if (!isToCome) throw error;
        if (Date.now() > end) throw new LedgerUnavailableError(error.message, { cause: error });
      }
    }
  }

  /** Every entry from `from` on, also those to come, until `signal` is aborted; goes on after a lost connection. */
  async *follow(log: string, from = 1, signal?: AbortSignal): AsyncGenerator<Entry> {
    const end = signal ?? new AbortController().signal;
    let next = from;
    while (!end.aborted) {
      try {
        const response = await this.#requests.open({ path: pathOf(log, `/follow?from=${next}`) }, end);
        for await (const data of readEvents(response)) {
          const entry = JSON.parse(data) as Entry;
          next = entry.seq + 1;
          yield entry;
        }
      } catch (error) {
        if (error instanceof LedgerRefusedError) throw error;
      }
      await sleep(PAUSE, end);
    }
  }

  /** @param size of the log that the proof is about; default: as it is now */
  async prove(log: string, seq: number, size?: number): Promise<InclusionProof> {
    const about = size === undefined ? '' : `&size=${size}`;
    return this.#requests.ask({ path: pathOf(log, `/proof?seq=${seq}${about}`) });
  }

  /** Proves that the log with `size` entries, by default all, starts with the log as it was with `from` entries. */
  async consistency(log: string, from: number, size?: number): Promise<ConsistencyProof> {
    const about = size === undefined ? '' : `&size=${size}`;
    return this.#requests.ask({ path: pathOf(log, `/consistency?from=${from}${about}`) });
  }

  /** Makes the ledger compare every log with its kept checkpoint now, and returns the logs that do not continue theirs. */
  async check(): Promise<Divergence[]> {
    return (await this.#requests.ask<{ diverged: Divergence[] }>({ path: '/check', method: 'POST' }))
      .diverged;
  }

  async checkpoint(log: string, size?: number): Promise<string> {
    return this.#requests.ask({
      path: pathOf(log, `/checkpoint${size === undefined ? '' : `?size=${size}`}`),
    });
  }

  /** Takes the payload of an entry away for good; its number, time and hash stay, and every proof holds. */
  async erase(log: string, seq: number): Promise<Entry> {
    return this.#requests.ask({ path: pathOf(log, `/entries/${seq}`), method: 'DELETE' });
  }
}

function pathOf(log: string, rest = ''): string {
  return `/logs/${encodeURIComponent(log)}${rest}`;
}
