/**
 * Tells an idle sequencer that an application has inserted a row. MariaDB has no notifications, so the server polls
 * inside one statement, which costs a tenth of what a round trip for each poll would. That needs its own connection.
 */
import { sleep } from '@holdfast/base';
import { timedQuery } from '@holdfast/mariadb';
import { AWAIT_SUBMISSION, SUBMISSION_POLL_MS } from '@holdfast/mariadb/tables';
import { LedgerSession } from './ledger-session.ts';

/** After a failure, such as a refused connection, the sequencer polls for this many ms. */
const RETRY_AFTER_MS = 5_000;
/** Twice what the statement takes at most. */
const TIMEOUT_MS = 10_000;

export class SubmissionWatch implements Disposable {
  readonly #url: string;
  readonly #wake: () => void;
  #session: Promise<LedgerSession> | undefined;
  readonly #closing = new AbortController();
  #isWaiting = false;
  #failedAt = -Infinity;

  constructor(url: string, wake: () => void) {
    this.#url = url;
    this.#wake = wake;
  }

  /** Calls `wake` once a row is waiting, and sometimes without one. */
  start(): void {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    const isFailing = performance.now() - this.#failedAt < RETRY_AFTER_MS;
    void (isFailing ? sleep(SUBMISSION_POLL_MS) : this.#wait()).then(() => {
      this.#isWaiting = false;
      this.#wake();
    });
  }

  async #wait(): Promise<void> {
    const closed = this.#closing.signal;
    try {
      this.#session ??= this.#open();
      const { connection } = await this.#session;
      closed.throwIfAborted();
      await timedQuery(connection, { sql: AWAIT_SUBMISSION, timeout: TIMEOUT_MS, closed });
    } catch {
      this.#failedAt = performance.now();
      this.#disconnect();
    }
  }

  /** The statement is slow on purpose, so the user's settings for slow ones must not apply. */
  #open(): Promise<LedgerSession> {
    return LedgerSession.open(this.#url, ['SET SESSION slow_query_log = 0, max_statement_time = 0']);
  }

  [Symbol.dispose](): void {
    this.#closing.abort();
    this.#disconnect();
  }

  #disconnect(): void {
    void this.#session?.then(
      (session) => session.cut(),
      () => undefined,
    );
    this.#session = undefined;
  }
}
