/**
 * Limits how much expensive work runs at once, and how much may wait. Without it, a burst of logins would fill Node's
 * thread pool and block every other request.
 */
export class WorkQueue {
  readonly #limits: { readonly running: number; readonly waiting: number };
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(limits: { readonly running: number; readonly waiting: number }) {
    this.#limits = limits;
  }

  /** Returns the work's result, or undefined without running it if the queue is full. */
  async run<T>(work: () => Promise<T>): Promise<T | undefined> {
    if (this.#running < this.#limits.running) this.#running++;
    else if (this.#waiting.length >= this.#limits.waiting) return undefined;
    else await new Promise<void>((turn) => this.#waiting.push(turn));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      // The slot passes directly to the next in line, so that no newcomer can take it.
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
