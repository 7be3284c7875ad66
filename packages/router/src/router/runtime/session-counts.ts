/**
 * Limits how often a server's sticky sessions are counted. HAProxy has to print them for that, in the thread that also serves
 * requests. A count of 0 is never reused, so an old count can delay the end of a drain, but never bring it forward.
 */

/** A count is reused for this many ms per session, which leaves about a thousandth of the router's time to counting. */
const MS_PER_SESSION = 1;
const LONGEST_REUSE = 60_000;

export class SessionCounts {
  readonly #clock: () => number;
  readonly #counts = new Map<string, { readonly count: number; readonly until: number }>();

  /** @param clock returns ms on a monotonic clock */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  async of(server: string, countNow: () => Promise<number>): Promise<number> {
    for (const [key, { until }] of this.#counts) if (until <= this.#clock()) this.#counts.delete(key);
    const known = this.#counts.get(server);
    if (known !== undefined) return known.count;
    const count = await countNow();
    this.#counts.set(server, {
      count,
      until: this.#clock() + Math.min(count * MS_PER_SESSION, LONGEST_REUSE),
    });
    return count;
  }

  forget(server: string): void {
    this.#counts.delete(server);
  }
}
