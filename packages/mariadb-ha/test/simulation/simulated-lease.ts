/**
 * A simulated lease store. It may be unreachable for some members, and a response may be lost although the write
 * succeeded.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { abortable } from '@holdfast/base';
import { NO_LEASE, type DatabaseLease } from '../../src/cluster/lease.ts';
import type { LeaseStore } from '../../src/cluster/lease-store.ts';
import { needsOperator } from '../../src/recovery/data-report.ts';
import type { Random } from '@holdfast/testing/random';
import type { VirtualTime } from '@holdfast/testing/virtual-time';

/** The fraction of responses that are lost. */
const LOST = 0.002;
/** The longest wait for a change notification, in ms. */
const NEWS = 200;

export class SimulatedLease {
  lease: DatabaseLease = NO_LEASE;
  /** The first request for an operator, even if it was withdrawn later. */
  question: string | undefined;
  /** Members that can't reach it. */
  readonly unreached = new Set<number>();
  /** How many ms each write waits before it is stored, as for an admission webhook. One that is given up meanwhile is not. */
  writeDelay = 0;
  readonly #time: VirtualTime;
  readonly #random: Random;
  #waiting: (() => void)[] = [];

  constructor(time: VirtualTime, random: Random) {
    this.#time = time;
    this.#random = random;
  }

  /** Returns the store as one member sees it. */
  for(member: number): LeaseStore {
    const ask = <T>(act: () => T, signal: AbortSignal): Promise<T> => this.#ask(member, act, signal);
    return {
      read: (signal) => ask(() => this.lease, signal),
      change: async (before, change, signal) => {
        if (this.writeDelay > 0)
          await abortable(new Promise<void>((resolve) => this.#time.after(this.writeDelay, resolve)), signal);
        return ask(() => {
          const isDone = before.version === this.lease.version;
          if (isDone) this.replace({ ...before, version: before.version + 1, ...change });
          return { isDone, lease: this.lease };
        }, signal);
      },
      untilChanged: () =>
        new Promise((resolve) => {
          this.#time.after(NEWS, () => resolve());
          // The timer must belong to the waiting process, so that a frozen one gets no news.
          this.#waiting.push(AsyncLocalStorage.bind(() => void this.#time.after(0, () => resolve())));
        }),
    };
  }

  change(change: Partial<DatabaseLease>): void {
    this.replace({ ...this.lease, version: this.lease.version + 1, ...change });
  }

  replace(lease: DatabaseLease): void {
    this.lease = lease;
    if (needsOperator(lease.blocked)) this.question ??= lease.blocked ?? undefined;
    for (const tell of this.#waiting.splice(0)) tell();
  }

  #ask<T>(member: number, act: () => T, signal: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const isLost = this.#random.next() < LOST;
      signal.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
      this.#time.after(1 + 10 * this.#random.next(), () => {
        if (this.unreached.has(member)) return;
        const answer = act();
        if (!isLost) this.#time.after(1 + 5 * this.#random.next(), () => resolve(answer));
      });
    });
  }
}
