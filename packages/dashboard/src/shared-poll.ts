/** Lets any number of pages share one poll. It has no timer, so nothing is polled while no page asks. */

/** A result is reused for this many times as long as it took to get, which keeps its source 98 % idle. */
const REST_FACTOR = 50;
/** The limit of that rule, in ms. On a cluster most of the time is spent on the network, not in the source. */
const LONGEST_REST = 5_000;

export class SharedPoll<Result> {
  readonly #read: () => Promise<Result>;
  readonly #shortestRest: number;
  readonly #now: () => number;
  #last: { readonly result: Promise<Result>; expires: number } | undefined;

  /** @param shortestRest in ms */
  constructor(read: () => Promise<Result>, shortestRest: number, now = (): number => performance.now()) {
    this.#read = read;
    this.#shortestRest = shortestRest;
    this.#now = now;
  }

  /** A failure is shared like a result. */
  get(): Promise<Result> {
    const start = this.#now();
    if (this.#last !== undefined && start < this.#last.expires) return this.#last.result;
    const result = this.#read().finally(() => {
      const rest = Math.min(LONGEST_REST, REST_FACTOR * (this.#now() - start));
      last.expires = this.#now() + Math.max(this.#shortestRest, rest);
    });
    const last = { result, expires: Infinity };
    this.#last = last;
    return result;
  }

  /** Makes the next `get` read again. */
  forget(): void {
    this.#last = undefined;
  }
}
