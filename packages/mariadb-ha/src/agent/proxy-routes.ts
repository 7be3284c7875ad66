/**
 * Tracks the proxies that were last told to route writes to this member. A member that switches over or restarts after
 * a crash waits until every proxy has marked it down. Until then a proxy could send it new clients, which would read
 * stale data.
 */
import { sleep } from '@holdfast/base';
import { FALL } from '../cluster/proxy-config.ts';

/** Each proxy polls more than once a second, so one that has not polled for this many ms has stopped. */
const PROXY_TIMEOUT = 1_500;
const POLL = 5;

export class ProxyRoutes {
  readonly #clock: () => number;
  /** For each proxy address: when it last polled, and how many checks have failed since it last routed here. */
  readonly #routing = new Map<string, { readonly at: number; readonly refusals: number }>();

  /** @param clock returns the ms since the agent's process started */
  constructor(clock: () => number) {
    this.#clock = clock;
  }

  recordCheck(proxy: string, isPrimary: boolean): void {
    const refusals = isPrimary ? 0 : (this.#routing.get(proxy)?.refusals ?? FALL) + 1;
    if (refusals < FALL) this.#routing.set(proxy, { at: this.#clock(), refusals });
    else this.#routing.delete(proxy);
  }

  /** The number of running proxies that still route writes here, including those that have not polled again yet. */
  get count(): number {
    const now = this.#clock();
    return [...this.#routing.values()].filter(({ at }) => now - at < PROXY_TIMEOUT).length;
  }

  /** Resolves when no proxy routes writes here, not even because of a response from this agent's previous run. */
  async withdrawn(): Promise<void> {
    while (this.count > 0 || this.#clock() < PROXY_TIMEOUT) await sleep(POLL);
  }
}
