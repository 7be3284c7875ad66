/**
 * Decides when the controller may poll less. It is at rest while nothing changes and no client asks. Only polls that
 * feed the status slow down; health probes and failover do not.
 */

/** The controller is at rest after this many ms without activity. */
const REST_AFTER = 10_000;

export class Rest {
  readonly #catchUp: () => Promise<unknown>;
  readonly #now: () => number;
  #activeAt: number;
  #catchingUp: Promise<unknown> | undefined;

  /** @param catchUp brings up to date what was polled less */
  constructor(catchUp: () => Promise<unknown>, now: () => number = () => performance.now()) {
    this.#catchUp = catchUp;
    this.#now = now;
    this.#activeAt = now();
  }

  get isResting(): boolean {
    return this.#now() - this.#activeAt > REST_AFTER;
  }

  /** Ends the rest. Resolves with true once it has caught up, or with false if nothing was out of date. */
  async wake(): Promise<boolean> {
    if (this.isResting) this.#catchingUp = this.#catchUp().finally(() => (this.#catchingUp = undefined));
    this.#activeAt = this.#now();
    if (this.#catchingUp === undefined) return false;
    await this.#catchingUp;
    return true;
  }
}
