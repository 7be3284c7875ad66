/** Notices work that never ends in a process that still responds, such as a reconciliation that waits for a lost promise. */
export class LoopProgress {
  readonly #limit: number;
  readonly #clock: () => number;
  readonly #running = new Set<{ readonly since: number }>();

  /** @param limit in ms. It must be well above the sum of the timeouts within the work. */
  constructor(limit: number, clock: () => number = () => performance.now()) {
    this.#limit = limit;
    this.#clock = clock;
  }

  get isStalled(): boolean {
    const [oldest] = this.#running;
    return oldest !== undefined && this.#clock() - oldest.since > this.#limit;
  }

  async track<Result>(work: () => Promise<Result>): Promise<Result> {
    const entry = { since: this.#clock() };
    this.#running.add(entry);
    try {
      return await work();
    } finally {
      this.#running.delete(entry);
    }
  }
}
