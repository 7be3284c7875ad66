/** A time limit for requests that are repeated. It is short, so that a lost request costs little, and grows while the server is slower than it. */

const FACTOR = 3;

export class GrowingTimeout {
  readonly #least: number;
  readonly #most: number;
  readonly #clock: () => number;
  #ms: number;

  /** All values are in ms. */
  constructor(least: number, most: number, clock = (): number => performance.now()) {
    this.#least = least;
    this.#most = most;
    this.#clock = clock;
    this.#ms = least;
  }

  /** @param request must fail when the time that it is given is over */
  async run<T>(request: (ms: number) => Promise<T>): Promise<T> {
    const since = this.#clock();
    const limit = (): number =>
      Math.min(this.#most, Math.max(this.#least, Math.round(FACTOR * (this.#clock() - since))));
    try {
      const result = await request(this.#ms);
      this.#ms = limit();
      return result;
    } catch (error) {
      this.#ms = Math.max(this.#ms, limit());
      throw error;
    }
  }
}
