/**
 * Virtual time, which advances only when everything that is due has run. Days take seconds, and the same seed gives the
 * same run. While it is installed, it replaces Node's clocks and timers. A timer belongs to the process that set it: it
 * pauses while the process is frozen, and dies with it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';

/** A simulated process. */
export class SimulatedProcess {
  isAlive = true;
  isFrozen = false;
  /** The initial value of its monotonic clock, and the offset of its wall clock, in ms. */
  uptime = 0;
  skew = 0;
  /** What was due while it was frozen. */
  readonly late: (() => unknown)[] = [];
}

interface Event {
  readonly at: number;
  readonly order: number;
  readonly owner: SimulatedProcess;
  readonly act: () => unknown;
  isOver: boolean;
}

interface Timer {
  stop(): void;
  refresh(): void;
  unref(): Timer;
}

/** The time of day at the beginning. */
export const EPOCH = Date.UTC(2026, 0, 1);

const settle = setImmediate;
const REAL = {
  setTimeout: globalThis.setTimeout,
  clearTimeout: globalThis.clearTimeout,
  setInterval: globalThis.setInterval,
  clearInterval: globalThis.clearInterval,
  delay: timers.setTimeout,
  // It does not need its `this`.
  // oxlint-disable-next-line unbound-method -- the original is kept because it is replaced
  limit: AbortSignal.timeout,
  timeOfDay: Date.now,
};

export class VirtualTime implements Disposable {
  /** In ms. */
  now = 0;
  /** The owner of everything that belongs to no simulated process, such as networks and clients. */
  readonly world = new SimulatedProcess();
  /** A fault of the simulation itself, which ends it. */
  fault: Error | undefined;
  readonly #current = new AsyncLocalStorage<SimulatedProcess>();
  readonly #events: Event[] = [];
  #order = 0;

  constructor() {
    const set = (act: () => void, ms = 0): Timer => {
      let event = this.after(ms, act);
      const stop = (): void => {
        event.isOver = true;
      };
      const refresh = (): void => {
        stop();
        event = this.after(ms, act);
      };
      const timer = { stop, refresh, unref: (): Timer => timer };
      return timer;
    };
    const clear = (timer: Timer | undefined): void => timer?.stop();
    const repeat = (act: () => void, ms = 1): Timer => {
      const timer = set(() => {
        timer.refresh();
        act();
      }, ms);
      return timer;
    };
    performance.now = () => this.#atWork.uptime + this.now;
    Date.now = () => Math.round(EPOCH + this.#atWork.skew + this.now);
    Object.assign(globalThis, {
      setTimeout: set,
      clearTimeout: clear,
      setInterval: repeat,
      clearInterval: clear,
    });
    Object.assign(timers, { setTimeout: this.#delay });
    AbortSignal.timeout = (ms) => {
      const controller = new AbortController();
      set(() => controller.abort(new DOMException('it took too long', 'TimeoutError')), ms);
      return controller.signal;
    };
    syncBuiltinESMExports();
  }

  [Symbol.dispose](): void {
    // Otherwise each later run would carry this one along.
    this.#current.disable();
    const { delay, limit, timeOfDay, ...others } = REAL;
    Reflect.deleteProperty(performance, 'now');
    Date.now = timeOfDay;
    Object.assign(globalThis, others);
    Object.assign(timers, { setTimeout: delay });
    AbortSignal.timeout = limit;
    syncBuiltinESMExports();
  }

  get #atWork(): SimulatedProcess {
    return this.#current.getStore() ?? this.world;
  }

  readonly #delay = <T>(ms = 0, value?: T, { signal }: { signal?: AbortSignal } = {}): Promise<T> =>
    new Promise<T>((resolve, reject) => {
      if (signal?.aborted === true) return reject(signal.reason as Error);
      const event = this.after(ms, () => {
        signal?.removeEventListener('abort', refuse);
        resolve(value as T);
      });
      const refuse = (): void => {
        event.isOver = true;
        reject(signal?.reason as Error);
      };
      signal?.addEventListener('abort', refuse, { once: true });
    });

  /** @param owner the process that runs it; the default is the current one */
  after(ms: number, act: () => unknown, owner = this.#atWork): Event {
    const at = this.now + Math.max(0, ms);
    const event: Event = { at, order: (this.#order += 1), owner, act, isOver: false };
    this.#push(event);
    return event;
  }

  /** Runs `act`, and everything that it schedules, as this process. */
  as<T>(owner: SimulatedProcess, act: () => T): T {
    return this.#current.run(owner, act);
  }

  freeze(owner: SimulatedProcess, isFrozen: boolean): void {
    owner.isFrozen = isFrozen;
    if (!isFrozen) for (const act of owner.late.splice(0)) this.after(0, act, owner);
  }

  /** Advances time until the condition holds. */
  async until(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      if (this.fault !== undefined) throw this.fault;
      const event = this.#pop();
      if (event === undefined) throw new Error('nothing will ever happen any more');
      const { owner, act } = event;
      if (event.isOver || !owner.isAlive) continue;
      this.now = event.at;
      if (owner.isFrozen) {
        owner.late.push(() => event.isOver || act());
        continue;
      }
      this.#current.run(owner, act);
      // Pending promise callbacks run before the next event.
      await new Promise((resolve) => settle(resolve));
    }
  }

  /** The events form a min-heap by due time. */
  #push(event: Event): void {
    const events = this.#events;
    let at = events.length;
    for (; at > 0; at = (at - 1) >> 1) {
      const above = events[(at - 1) >> 1];
      if (above === undefined || !isBefore(event, above)) break;
      events[at] = above;
    }
    events[at] = event;
  }

  #pop(): Event | undefined {
    const events = this.#events;
    const [first] = events;
    const last = events.pop();
    if (first === undefined || last === undefined || events.length === 0) return first;
    let at = 0;
    for (let next = this.#below(at); ; next = this.#below(at)) {
      const event = events[next];
      if (event === undefined || !isBefore(event, last)) break;
      events[at] = event;
      at = next;
    }
    events[at] = last;
    return first;
  }

  /** Returns the index of the earlier of a heap node's two children. */
  #below(at: number): number {
    const left = this.#events[2 * at + 1];
    const right = this.#events[2 * at + 2];
    return 2 * at + (left !== undefined && right !== undefined && isBefore(right, left) ? 2 : 1);
  }
}

function isBefore(one: Event, other: Event): boolean {
  return one.at < other.at || (one.at === other.at && one.order < other.order);
}
