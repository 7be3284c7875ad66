/**
 * The ids by which a client may know its connection: that of its greeting, and those that it has had on servers since. Every server counts
 * through the same numbers, so the proxy skips a connection whose id another of its sessions has had. A `KILL` then means one session.
 */
import { randomInt } from 'node:crypto';

/** A client that is greeted without a server gets an id from this range, which a server reaches only after a billion connections. */
const SPARE_IDS = [2 ** 30, 2 ** 31] as const;
/** Besides the first id, a session keeps this many of the latest. */
const MOST_LATER_IDS = 8;

export class ConnectionIds {
  readonly #taken: Map<number, ConnectionIds>;
  readonly #own: number[] = [];

  /** @param taken is shared by the sessions of a proxy */
  constructor(taken: Map<number, ConnectionIds>) {
    this.#taken = taken;
  }

  /** @returns false if another session has the id */
  claim(id: number): boolean {
    const owner = this.#taken.get(id);
    if (owner !== undefined) return owner === this;
    this.#taken.set(id, this);
    if (this.#own.push(id) > 1 + MOST_LATER_IDS)
      for (const old of this.#own.splice(1, 1)) this.#taken.delete(old);
    return true;
  }

  /** Returns the id for the client's greeting. Servers that it has not got one from are forgotten. */
  forGreeting(serverId: number | undefined): number {
    this.release();
    let id = serverId ?? randomInt(...SPARE_IDS);
    while (!this.claim(id)) id = randomInt(...SPARE_IDS);
    return id;
  }

  release(): void {
    for (const id of this.#own.splice(0)) this.#taken.delete(id);
  }
}
