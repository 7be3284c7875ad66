/**
 * Shares database reads among all followers. A follower at the end of its log costs no query, and followers at the same
 * entry share one. Only a few queries run at once, so followers never exhaust the connections.
 */
import { sleep, untilTick } from '@holdfast/base';
import type { Entry } from '../entry.ts';
import type { LogReader } from '../log-reader.ts';

const PAGE = 1_000;
const READS_AT_ONCE = 2;
/** Another process may be the one that commits, so the sizes of the followed logs are polled too. */
const POLL_MS = 500;

interface Waiter {
  readonly next: number;
  readonly wake: () => void;
}

export class Followers {
  readonly #reader: Pick<LogReader, 'page' | 'heads'>;
  readonly #sizes = new Map<string, number>();
  readonly #waiters = new Map<string, Set<Waiter>>();
  readonly #reads = new Map<string, Promise<Entry[]>>();
  readonly #lanes: Promise<unknown>[] = Array.from({ length: READS_AT_ONCE }, () => Promise.resolve());

  /** The number of open streams. */
  count = 0;

  constructor(reader: Pick<LogReader, 'page' | 'heads'>) {
    this.#reader = reader;
  }

  /** Polls until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // While the database is down, followers stay connected and wait.
      const heads = await this.#reader.heads([...this.#waiters.keys()]).catch(() => []);
      for (const { log, size } of heads) this.noteSize(log, size);
      await sleep(untilTick(POLL_MS), signal);
    }
  }

  noteSize(log: string, size: number): void {
    // A poll's result may arrive after a later commit was noted.
    this.#sizes.set(log, Math.max(size, this.#sizes.get(log) ?? 0));
    for (const { next, wake } of this.#waiters.get(log) ?? []) if (next <= size) wake();
  }

  /** Resolves when the log has entry `next`, after `timeoutMs`, or when the signal is aborted. @returns whether it has the entry */
  async until(log: string, next: number, timeoutMs: number, signal: AbortSignal): Promise<boolean> {
    const hasEntry = (): boolean => (this.#sizes.get(log) ?? 0) >= next;
    if (hasEntry() || signal.aborted) return hasEntry();
    const { promise, resolve: wake } = Promise.withResolvers<void>();
    const waiter = { next, wake };
    const waiters = this.#waiters.get(log) ?? new Set<Waiter>();
    const timer = setTimeout(wake, timeoutMs);
    const onAbort = (): void => wake();
    signal.addEventListener('abort', onAbort);
    this.#waiters.set(log, waiters.add(waiter));
    await promise;
    clearTimeout(timer);
    signal.removeEventListener('abort', onAbort);
    waiters.delete(waiter);
    if (waiters.size === 0) this.#waiters.delete(log);
    return hasEntry();
  }

  /** Returns a page of entries starting at `next`. */
  page(log: string, next: number): Promise<Entry[]> {
    const name = `${log}\n${next}`;
    const running = this.#reads.get(name);
    if (running !== undefined) return running;
    const read = (this.#lanes.shift() ?? Promise.resolve())
      .then(() => this.#read(log, next))
      .finally(() => this.#reads.delete(name));
    this.#lanes.push(read.catch(() => undefined));
    this.#reads.set(name, read);
    return read;
  }

  async #read(log: string, next: number): Promise<Entry[]> {
    const entries = await this.#reader.page(log, next, PAGE);
    // Without this a follower would spin on a log that has lost entries.
    if (entries.length === 0) this.#sizes.delete(log);
    return entries;
  }
}
