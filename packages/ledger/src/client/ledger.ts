/** The ledger client for TypeScript and JavaScript. Other languages use the HTTP API in docs/guides/ledger.md. */
import { sleep } from '@holdfast/base';
import type { Divergence } from './divergence.ts';
import type { Entry, Receipt } from '../entry.ts';
import type { NewEntry } from '../new-entry.ts';
import { Appender } from './appender.ts';
import { LedgerRefusedError, LedgerUnavailableError } from './ledger-error.ts';
import { LedgerRequests } from './ledger-requests.ts';
import type { ConsistencyProof, InclusionProof } from './proofs.ts';
import { sendByHttp, type Reply, type Send } from './send.ts';

export interface LedgerOptions {
  /** The default is the environment variable LEDGER_URL. */
  readonly url?: string;
  /** How long a request is retried, in ms. */
  readonly timeout?: number;
  /** The function that sends requests, such as `fetch`. The default uses `node:http`. */
  readonly fetch?: Send;
}

export interface LogState {
  readonly log: string;
  readonly size: number;
  /** The time of the last entry. */
  readonly time: string;
  /** The key that verifies the log's checkpoints. It is missing for a log beyond the limit in docs/guides/ledger.md. */
  readonly publicKey: string;
}

const TIMEOUT = 30_000;
/** How long one request waits for a receipt. */
const WAIT_SECONDS = 5;
/** The delay before a broken stream is reopened, in ms. */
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
   * Resolves once the entry is durably in the log. The same key always returns the same receipt.
   * @throws LedgerConflictError if the key has another payload, or LedgerUnavailableError if the outcome is unknown
   */
  append(log: string, entry: NewEntry): Promise<Receipt> {
    const appender = this.#appenders.get(log) ?? new Appender(this.#requests, log);
    this.#appenders.set(log, appender);
    return appender.append(entry);
  }

  async state(log: string): Promise<LogState> {
    return this.#requests.ask({ path: pathOf(log) });
  }

  /**
   * Returns up to 1,000 entries starting at `from`, and fewer if they are large. Only an empty result marks the end.
   */
  async read(log: string, from = 1, limit = 1_000): Promise<Entry[]> {
    const path = pathOf(log, `/entries?from=${from}&limit=${limit}`);
    return (await this.#requests.ask<{ entries: Entry[] }>({ path })).entries;
  }

  /**
   * Waits for the receipt of an entry that was inserted in one of the application's transactions.
   * @throws LedgerUnavailableError if it is not numbered in time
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

  /**
   * Yields every entry starting at `from`, including future ones, until `signal` is aborted. It reconnects
   * automatically.
   */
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

  /** Returns an inclusion proof for the log at `size` entries, by default its current size. */
  async prove(log: string, seq: number, size?: number): Promise<InclusionProof> {
    const about = size === undefined ? '' : `&size=${size}`;
    return this.#requests.ask({ path: pathOf(log, `/proof?seq=${seq}${about}`) });
  }

  /** Proves that the log with `size` entries, by default all, starts with the log as it was with `from` entries. */
  async consistency(log: string, from: number, size?: number): Promise<ConsistencyProof> {
    const about = size === undefined ? '' : `&size=${size}`;
    return this.#requests.ask({ path: pathOf(log, `/consistency?from=${from}${about}`) });
  }

  /** Makes the ledger compare every log with its stored checkpoint now, and returns those that have diverged. */
  async check(): Promise<Divergence[]> {
    return (await this.#requests.ask<{ diverged: Divergence[] }>({ path: '/check', method: 'POST' }))
      .diverged;
  }

  async checkpoint(log: string, size?: number): Promise<string> {
    return this.#requests.ask({
      path: pathOf(log, `/checkpoint${size === undefined ? '' : `?size=${size}`}`),
    });
  }

  /** Permanently erases an entry's payload. Its number, time and hash remain, so all proofs stay valid. */
  async erase(log: string, seq: number): Promise<Entry> {
    return this.#requests.ask({ path: pathOf(log, `/entries/${seq}`), method: 'DELETE' });
  }
}

function pathOf(log: string, rest = ''): string {
  return `/logs/${encodeURIComponent(log)}${rest}`;
}

/** Yields the data of each server-sent event in a response. */
async function* readEvents({ body }: Reply): AsyncGenerator<string> {
  if (body === null) return;
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of body) {
    const blocks = (rest + decoder.decode(chunk, { stream: true })).split('\n\n');
    rest = blocks.pop() ?? '';
    for (const block of blocks) {
      const data = block.split('\n').filter((line) => line.startsWith('data: '));
      if (data.length > 0) yield data.map((line) => line.slice('data: '.length)).join('\n');
    }
  }
}
