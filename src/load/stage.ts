/**
 * Load that stays the same for some time. It is open: requests become due by the clock, whatever becomes of earlier
 * ones, as those of many users do who know nothing of each other; and latency counts from the time at which a request
 * was due. With pauses that are distributed exponentially the requests of many users are a Poisson process, so no clock
 * is needed for each of them.
 */
import type { Histogram } from 'hdr-histogram-js';
import { encoded, newHistogram, record } from './latencies.ts';
import type { StagePart, StagePlan } from './messages.ts';
import type { Failure } from './user-group.ts';

/** In ms. */
export interface StageClock {
  readonly now: () => number;
  /** With 0 the process stays awake, and only lets in what has arrived. */
  readonly sleep: (ms: number) => Promise<void>;
}

export const SYSTEM_CLOCK: StageClock = {
  now: () => performance.now(),
  sleep: (ms) => new Promise((resolve) => (ms === 0 ? setImmediate(resolve) : setTimeout(resolve, ms))),
};

export interface StageInput extends StagePlan {
  readonly clock: StageClock;
  /** Due requests a second of this process. */
  readonly rate: number;
  /** How long an answer may take; ms. */
  readonly within: number;
  readonly random: () => number;
  /** Sends what one user does next. @returns undefined for a right answer */
  readonly send: () => Promise<Failure | undefined>;
  /** Gives up what is under way. */
  readonly abandon: () => void;
}

/** With more requests under way than the load brings in this many times the wanted latency, the answers stay away. */
const BACKLOG = 5;
const LEAST_BACKLOG = 50;
/** For a wanted latency below this, it matters when a request is sent a ms late; ms. */
const EXACT_BELOW = 20;

export class Stage {
  readonly #input: StageInput;
  readonly #latencies: Histogram = newHistogram();
  readonly #delays: Histogram = newHistogram();
  readonly #failures: Record<string, number> = {};
  readonly #underWay = new Set<Promise<void>>();
  #due = 0;
  #right = 0;
  #late = 0;
  #isCutShort = false;
  #isStopped = false;

  constructor(input: StageInput) {
    this.#input = input;
  }

  /** Nothing more becomes due. */
  stop(): void {
    this.#isStopped = true;
  }

  async run(): Promise<StagePart> {
    const { settle, measure, abandon, within, rate, clock } = this.#input;
    const start = clock.now();
    const counted = start + settle;
    const end = counted + measure;
    const most = LEAST_BACKLOG + (rate * within * BACKLOG) / 1000;
    // A few users may send nothing in so short a time, and the stage would show nothing. So one request always counts.
    const latest = rate > 0 ? counted + measure / 2 : Infinity;
    const after = (last: number): number => Math.min(last + this.#gap(), this.#due === 0 ? latest : Infinity);
    let next = after(start);
    let usage = usageSince();
    let isCounting = false;
    const mayGoOn = (): boolean => !this.#isStopped && this.#underWay.size <= most;
    for (let now = start; now < end && mayGoOn(); now = clock.now()) {
      if (!isCounting && now >= counted) {
        usage = usageSince();
        isCounting = true;
      }
      for (; next <= now && next < end; next = after(next)) this.#fire(next, next >= counted);
      await clock.sleep(pause(Math.min(next, end) - clock.now(), within));
    }
    const ended = clock.now();
    this.#isCutShort = ended < end;
    const used = usage();
    // Answers that are still to come tell how late they are; but nobody waits for them for ever.
    const patience = setTimeout(abandon, Math.max(1_000, within * BACKLOG));
    await Promise.all(this.#underWay);
    clearTimeout(patience);
    return {
      counted: Math.max(0, Math.min(ended, end) - counted),
      due: this.#due,
      right: this.#right,
      late: this.#late,
      failures: this.#failures,
      latencies: encoded(this.#latencies),
      delays: encoded(this.#delays),
      ...used,
      isCutShort: this.#isCutShort,
    };
  }

  /** Between two requests that know nothing of each other; ms. */
  #gap(): number {
    return (-Math.log(1 - this.#input.random()) * 1000) / this.#input.rate;
  }

  #fire(due: number, counts: boolean): void {
    const { clock, send } = this.#input;
    const sent = clock.now();
    const asked = send().then((failure) => {
      this.#underWay.delete(asked);
      if (counts) this.#count(clock.now() - due, failure);
    });
    this.#underWay.add(asked);
    if (!counts) return;
    this.#due += 1;
    record(this.#delays, sent - due);
  }

  /** An answer that stayed away took at least as long as it was waited for. */
  #count(latency: number, failure: Failure | undefined): void {
    if (failure === undefined) this.#right += 1;
    else if (failure.isLate) this.#late += 1;
    else this.#failures[failure.what] = (this.#failures[failure.what] ?? 0) + 1;
    if (failure === undefined || failure.isLate) record(this.#latencies, latency);
  }
}

/** A timer is up to a ms late. To be exact the process has to stay awake, on a processor that the application then lacks. */
function pause(ms: number, within: number): number {
  return ms < 1 && within < EXACT_BELOW ? 0 : Math.max(1, ms);
}

/** What this process has used since the call, as shares of one processor and of the time. */
function usageSince(): () => Pick<StagePart, 'cpu' | 'loop'> {
  const [start, cpu, loop] = [performance.now(), process.cpuUsage(), performance.eventLoopUtilization()];
  return () => {
    const { user, system } = process.cpuUsage(cpu);
    const elapsed = performance.now() - start;
    return {
      cpu: (user + system) / 1000 / elapsed,
      loop: performance.eventLoopUtilization(loop).utilization,
    };
  };
}
