/**
 * Which proxies were last told that connections for writes belong to this member. Whoever hands over, or comes back after a crash,
 * waits until each of them knows better: until then it leads new clients here, who would read old data.
 */
import { setTimeout as delay } from 'node:timers/promises';

/** Each asks five times a second, and does without a member that has not answered for a second; ms. */
const GONE = 1_500;
const POLL = 5;

export class LedProxies {
  readonly #clock: () => number;
  /** By address, with when they were told so. */
  readonly #led = new Map<string, number>();

  /** @param clock ms since this agent's process has started */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  tell(proxy: string, belongsHere: boolean): void {
    if (belongsHere) this.#led.set(proxy, this.#clock());
    else this.#led.delete(proxy);
  }

  /** Also those that have asked nothing since they were told, but for any that have ended. */
  get count(): number {
    const now = this.#clock();
    return [...this.#led.values()].filter((at) => now - at < GONE).length;
  }

  /** Resolves when nobody is led here any more, also not by what the agent before this one has said. */
  async withdrawn(): Promise<void> {
    while (this.count > 0 || this.#clock() < GONE) await delay(POLL);
  }
}
