/** The network between one controller and the API server. */
import { KubeUnreachable } from '@holdfast/kube';
import { REQUEST_TIMEOUT } from '@holdfast/kube/testing';
import type { Random } from '@holdfast/testing/random';
import type { SimulatedProcess, VirtualTime } from '@holdfast/testing/virtual-time';

/**
 * - `slow`: messages take seconds, and overtake each other.
 * - `breaking`: connections are reset, before or after the API server has done what it was asked.
 * - `losing`: messages vanish without a word.
 * - `cut`: nothing arrives until the link is fixed; then everything does.
 */
export const TROUBLES = ['slow', 'breaking', 'losing', 'cut'] as const;
export type Trouble = (typeof TROUBLES)[number];

export const NO_ANSWER = 'the API server has not answered';
/** The highest latency of a message, in ms. */
const LATENCY = { well: 8, slow: 3_000 };
/** The share of messages that a breaking or losing link affects. */
const SHARE_HIT = 0.3;

/** The API server's handling of a request. It may respond later, and an error thrown by `outcome` is a refusal. */
type Service<T> = (answer: (outcome: () => T) => void) => void;

export class NetworkLink {
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #held: (() => void)[] = [];
  #trouble: Trouble | undefined;

  constructor(time: VirtualTime, random: Random) {
    this.#time = time;
    this.#random = random;
  }

  suffer(trouble: Trouble | undefined): void {
    this.#trouble = trouble;
    for (const send of this.#held.splice(0)) send();
  }

  /** Sends a request with the usual timeout. It may still arrive after the sender has given up. */
  async request<T>(sender: SimulatedProcess, act: () => T, signal?: AbortSignal): Promise<T> {
    const patience = new AbortController();
    const timer = setTimeout(() => patience.abort(new KubeUnreachable(NO_ANSWER)), REQUEST_TIMEOUT);
    const until = signal === undefined ? patience.signal : AbortSignal.any([patience.signal, signal]);
    try {
      return await this.exchange<T>(sender, (answer) => answer(act), until);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Waits for the answer as long as the signal allows. */
  async exchange<T>(sender: SimulatedProcess, serve: Service<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const giveUp = (): void => reject(signal.reason);
    const reset = (): unknown => this.#time.after(1, () => reject(new KubeUnreachable(NO_ANSWER)), sender);
    const answer = (outcome: () => T): void => {
      try {
        const value = outcome();
        this.#send(sender, () => resolve(value), reset);
      } catch (error) {
        this.#send(sender, () => reject(error), reset);
      }
    };
    signal.addEventListener('abort', giveUp, { once: true });
    this.#send(this.#time.world, () => serve(answer), reset);
    try {
      return await promise;
    } finally {
      signal.removeEventListener('abort', giveUp);
    }
  }

  #send(to: SimulatedProcess, arrive: () => void, reset: () => void): void {
    const trouble = this.#trouble;
    if (trouble === 'cut') {
      this.#held.push(() => this.#send(to, arrive, reset));
      return;
    }
    const isHit = this.#random.next() < SHARE_HIT;
    if (isHit && trouble === 'breaking') return reset();
    if (isHit && trouble === 'losing') return;
    this.#time.after(this.#random.next() * LATENCY[trouble === 'slow' ? 'slow' : 'well'], arrive, to);
  }
}
