/** Sends requests to the ledger with retries. Every request is idempotent. */
import { sleep } from '@holdfast/base';
import { LedgerRefusedError, LedgerUnavailableError } from './ledger-error.ts';
import type { Reply, Send } from './send.ts';

/** The bounds of the exponential backoff, in ms. */
const FIRST_PAUSE = 50;
const LONGEST_PAUSE = 1_000;

export interface LedgerRequest {
  /** The path below LEDGER_URL, with a leading slash. */
  readonly path: string;
  readonly method?: string;
  readonly body?: unknown;
}

export class LedgerRequests {
  readonly #url: string;
  readonly #send: Send;
  /** The total time for a request and its retries, in ms. */
  readonly timeout: number;

  constructor(url: string, timeout: number, send: Send) {
    this.#url = url.replace(/\/$/, '');
    this.#send = send;
    this.timeout = timeout;
  }

  /**
   * Returns the response's JSON or text.
   * @throws LedgerRefusedError, LedgerUnavailableError
   */
  async ask<T>(question: LedgerRequest, signal?: AbortSignal): Promise<T> {
    // AbortSignal.timeout would keep each request's timer alive for the whole timeout.
    const limit = new AbortController();
    const timer = setTimeout(() => limit.abort(), this.timeout);
    try {
      return await this.#askWithin(question, limit.signal, signal);
    } finally {
      clearTimeout(timer);
    }
  }

  async #askWithin<T>(
    question: LedgerRequest,
    limit: AbortSignal,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const end = signal === undefined ? limit : AbortSignal.any([signal, limit]);
    let reason: unknown;
    for (let pause = FIRST_PAUSE; !end.aborted; pause = Math.min(2 * pause, LONGEST_PAUSE)) {
      try {
        const response = await this.open(question, end);
        const text = await response.text();
        return (isJson(response) ? JSON.parse(text) : text) as T;
      } catch (error) {
        if (error instanceof LedgerRefusedError) throw error;
        if (!end.aborted) reason = error;
      }
      await sleep(pause, end);
    }
    signal?.throwIfAborted();
    const why = reason instanceof Error ? `: ${reason.message}` : '';
    throw new LedgerUnavailableError(`the ledger did not respond within ${this.timeout / 1_000} s${why}`, {
      cause: reason,
    });
  }

  /**
   * Makes one attempt.
   * @throws LedgerRefusedError, or another error if a retry may help
   */
  async open({ path, method = 'GET', body }: LedgerRequest, signal: AbortSignal): Promise<Reply> {
    const response = await this.#send(`${this.#url}${path}`, {
      method,
      signal,
      ...(body === undefined
        ? {}
        : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    });
    const { status } = response;
    if (status >= 200 && status < 300) return response;
    const text = await response.text();
    if (status < 500 && status !== 429) throw new LedgerRefusedError(reasonIn(text), { cause: status });
    throw new Error(reasonIn(text));
  }
}

function isJson(response: Reply): boolean {
  return response.headers.get('content-type')?.startsWith('application/json') === true;
}

function reasonIn(text: string): string {
  try {
    return String((JSON.parse(text) as { readonly error?: unknown }).error);
  } catch {
    return text;
  }
}
