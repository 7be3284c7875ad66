/**
 * Starts work at a fixed rate (open loop). Each piece is timed from when it was due, so a stall shows in every piece
 * that it delayed.
 */

export interface Piece {
  /** The time from when it was due until it finished, in ms. */
  readonly ms: number;
  /** Why it failed, if it did. */
  readonly error?: string;
}

export abstract class OpenLoop {
  readonly #underWay = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;

  constructor(perSecond: number) {
    let due = performance.now();
    this.#timer = setInterval(() => {
      for (; due <= performance.now(); due += 1_000 / perSecond) {
        const done = this.start(due).finally(() => this.#underWay.delete(done));
        this.#underWay.add(done);
      }
    }, 1);
  }

  /** Waits for what is running now. */
  async answered(): Promise<void> {
    await Promise.all(this.#underWay);
  }

  /** Starts nothing more, and waits for what is running. */
  async end(): Promise<void> {
    clearInterval(this.#timer);
    await this.answered();
  }

  protected abstract start(due: number): Promise<void>;
}

export class SteadyWork extends OpenLoop {
  readonly #work: () => Promise<void>;
  readonly #pieces: Piece[] = [];

  constructor(work: () => Promise<void>, perSecond: number) {
    super(perSecond);
    this.#work = work;
  }

  /** Returns the pieces that have finished since the last call. */
  take(): readonly Piece[] {
    return this.#pieces.splice(0);
  }

  protected override async start(due: number): Promise<void> {
    const error = await this.#work().then(
      () => undefined,
      (reason: unknown) => String(reason),
    );
    const ms = performance.now() - due;
    this.#pieces.push(error === undefined ? { ms } : { ms, error });
  }
}
