/**
 * Simulated time, processes and network. All randomness comes from one seed, so a run is reproducible. A process has
 * its own clock, and can be killed, or frozen so that its messages queue up.
 */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) >>> 0;
  }

  /** Returns a number in [0, 1) by Mulberry32. */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  between(least: number, most: number): number {
    return least + (most - least) * this.next();
  }

  below(count: number): number {
    return Math.floor(this.next() * count);
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items[this.below(items.length)];
  }
}

interface Event {
  readonly at: number;
  readonly order: number;
  readonly run: () => void;
}

/** The network's behaviour, with delays in ms. */
export interface Weather {
  readonly drop: number;
  readonly slow: number;
  readonly slowest: number;
}

export class Process {
  readonly name: string;
  readonly #world: World;
  readonly #rate: number;
  readonly #offset: number;
  #isFrozen = false;
  #isAlive = true;
  #kept: (() => void)[] = [];

  constructor(world: World, name: string) {
    this.#world = world;
    this.name = name;
    this.#rate = world.random.between(0.955, 1.045);
    this.#offset = world.random.between(-1e6, 1e6);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isFrozen(): boolean {
    return this.#isFrozen;
  }

  /** The process's own clock, in ms. */
  get now(): number {
    return this.#offset + this.#rate * this.#world.now;
  }

  /** Runs a task in the process, now or when it thaws. */
  handle(run: () => void): void {
    if (!this.#isAlive) return;
    if (this.#isFrozen) this.#kept.push(run);
    else run();
  }

  after(ms: number, run: () => void): void {
    this.#world.after(ms / this.#rate, () => this.handle(run));
  }

  freeze(): void {
    this.#isFrozen = true;
  }

  /** Runs the queued tasks in random order. */
  thaw(): void {
    this.#isFrozen = false;
    const kept = this.#kept;
    this.#kept = [];
    while (kept.length > 0) kept.splice(this.#world.random.below(kept.length), 1)[0]?.();
  }

  kill(): void {
    this.#isAlive = false;
    this.#kept = [];
  }
}

export class World {
  readonly random: Random;
  now = 0;
  weather: Weather;
  /** Whether two processes, given by name, are partitioned. */
  isCut: (one: string, other: string) => boolean = () => false;
  readonly #heap: Event[] = [];
  #order = 0;

  constructor(seed: number, weather: Weather) {
    this.random = new Random(seed);
    this.weather = weather;
  }

  after(ms: number, run: () => void): void {
    this.#order += 1;
    push(this.#heap, { at: this.now + ms, order: this.#order, run });
  }

  /** Advances the simulation to this time. */
  runUntil(end: number): void {
    for (let next = this.#heap[0]; next !== undefined && next.at <= end; next = this.#heap[0]) {
      pop(this.#heap);
      this.now = next.at;
      next.run();
    }
    this.now = end;
  }

  /** Sends a message, which may be delayed, reordered or lost. */
  send(from: Process, to: Process, run: () => void): void {
    const { random, weather } = this;
    const isCut = (): boolean => this.isCut(from.name, to.name) || this.isCut(to.name, from.name);
    if (isCut() || random.chance(weather.drop)) return;
    const delay = random.chance(weather.slow) ? random.between(20, weather.slowest) : random.between(0.2, 5);
    this.after(delay, () => {
      if (!isCut()) to.handle(run);
    });
  }

  /**
   * Sends a request. The response is undefined after a timeout, although the request may have run, or may still run.
   */
  call<A>(
    { from, to, timeoutMs }: { from: Process; to: Process; timeoutMs: number },
    serve: (reply: (answer: A) => void) => void,
    done: (answer: A | undefined) => void,
  ): void {
    let isDone = false;
    const finish = (answer: A | undefined): void => {
      if (isDone) return;
      isDone = true;
      done(answer);
    };
    this.send(from, to, () => serve((answer) => this.send(to, from, () => finish(answer))));
    from.after(timeoutMs, () => finish(undefined));
  }
}

function isBefore(one: Event, other: Event): boolean {
  return one.at < other.at || (one.at === other.at && one.order < other.order);
}

function push(heap: Event[], event: Event): void {
  let at = heap.length;
  while (at > 0) {
    const parent = (at - 1) >> 1;
    const above = heap[parent];
    if (above === undefined || !isBefore(event, above)) break;
    heap[at] = above;
    at = parent;
  }
  heap[at] = event;
}

function pop(heap: Event[]): void {
  const last = heap.pop();
  if (last === undefined || heap.length === 0) return;
  let at = 0;
  for (;;) {
    const left = heap[2 * at + 1];
    const right = heap[2 * at + 2];
    const isRight = left !== undefined && right !== undefined && isBefore(right, left);
    const child = isRight ? right : left;
    if (child === undefined || !isBefore(child, last)) break;
    heap[at] = child;
    at = 2 * at + (isRight ? 2 : 1);
  }
  heap[at] = last;
}
