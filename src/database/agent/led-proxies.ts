/**
 * Which proxies were last told that connections for writes belong to this member. Whoever hands over, or comes back after a crash,
 * waits until each of them knows better: until then it leads new clients here, who would read old data.
 */
import { sleep } from '../../base/sleep.ts';
import { FALL } from '../replication/proxy-config.ts';

/** Each proxy polls five times a second, so one that has not for this long has stopped; ms. */
const GONE = 1_500;
const POLL = 5;

export class LedProxies {
  readonly #clock: () => number;
  /** By address, with when they last polled and how often they have been refused since they were led here. */
  readonly #led = new Map<string, { readonly at: number; readonly refusals: number }>();

  /** @param clock ms since this agent's process has started */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  tell(proxy: string, belongsHere: boolean): void {
    const refusals = belongsHere ? 0 : (this.#led.get(proxy)?.refusals ?? FALL) + 1;
    if (refusals < FALL) this.#led.set(proxy, { at: this.#clock(), refusals });
    else this.#led.delete(proxy);
  }

  /** Also those that have asked nothing since they were told, but for any that have ended. */
  get count(): number {
    const now = this.#clock();
    return [...this.#led.values()].filter(({ at }) => now - at < GONE).length;
  }

  /** Resolves when nobody is led here any more, also not by what the agent before this one has said. */
  async withdrawn(): Promise<void> {
    while (this.count > 0 || this.#clock() < GONE) await sleep(POLL);
  }
}
