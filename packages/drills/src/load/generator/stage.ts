/**
 * Runs constant load for some time, as an open model: requests are scheduled by the clock, whatever happens to earlier
 * ones, and latency counts from the scheduled time. This avoids coordinated omission. With exponential think times the
 * requests of many users form a Poisson process, so one timer serves them all.
 */
import type { Histogram } from 'hdr-histogram-js';
import { encoded, newHistogram, record } from '../latencies.ts';
import type { StagePart, StagePlan } from '../messages.ts';
import type { Failure } from './user-group.ts';

/** A clock in ms, which tests replace. */
export interface StageClock {
  readonly now: () => number;
  /** A sleep of 0 only yields to the event loop. */
  readonly sleep: (ms: number) => Promise<void>;
}

export const SYSTEM_CLOCK: StageClock = {
  now: () => performance.now(),
  sleep: (ms) => new Promise((resolve) => (ms === 0 ? setImmediate(resolve) : setTimeout(resolve, ms))),
};

export interface StageInput extends StagePlan {
  readonly clock: StageClock;
  /** This process's scheduled requests per second. */
  readonly rate: number;
  /** The latency target, in ms. */
  readonly within: number;
  readonly random: () => number;
  /**
   * Sends one user's next request.
   * @returns undefined for a correct response
   */
  readonly send: () => Promise<Failure | undefined>;
  /** Abandons the requests in flight. */
  readonly abandon: () => void;
}

/** A stage ends early when more requests are in flight than are scheduled in this multiple of the latency target. */
const BACKLOG = 5;
const LEAST_BACKLOG = 50;
/** Below this latency target, sending a request 1 ms late matters, in ms. */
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

  /** Stops scheduling requests. */
  stop(): void {
    this.#isStopped = true;
  }

  async run(): Promise<StagePart> {
    const { settle, measure, abandon, within, rate, clock } = this.#input;
    const start = clock.now();
    const counted = start + settle;
    const end = counted + measure;
    const most = LEAST_BACKLOG + (rate * within * BACKLOG) / 1000;
    // A few users may send nothing in a short stage, which would then measure nothing. So at least one request is
    // scheduled.
    const latest = rate > 0 ? counted + measure / 2 : Infinity;
    const after = (last: number): number => Math.min(last + this.#gap(), this.#due === 0 ? latest : Infinity);
    let next = after(start);
    let usage = usageSince();
    let isCounting = false;
    const mayContinue = (): boolean => !this.#isStopped && this.#underWay.size <= most;
    for (let now = start; now < end && mayContinue(); now = clock.now()) {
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
    // Outstanding responses still count towards the latency, but they are not awaited forever.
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

  /** Returns an exponentially distributed gap between two requests, in ms. */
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

  /** An abandoned request is recorded with the time that it was waited for, as a lower bound. */
  #count(latency: number, failure: Failure | undefined): void {
    if (failure === undefined) this.#right += 1;
    else if (failure.isLate) this.#late += 1;
    else this.#failures[failure.what] = (this.#failures[failure.what] ?? 0) + 1;
    if (failure === undefined || failure.isLate) record(this.#latencies, latency);
  }
}

/** A timer fires up to 1 ms late. To be exact the process must spin, which takes a CPU away from the application. */
function pause(ms: number, within: number): number {
  return ms < 1 && within < EXACT_BELOW ? 0 : Math.max(1, ms);
}

/** Returns a function that reports this process's CPU usage and event loop utilisation since this call. */
function usageSince(): () => Pick<StagePart, 'cpu' | 'loop'> {
  const start = performance.now();
  const cpu = process.cpuUsage();
  const loop = performance.eventLoopUtilization();
  return () => {
    const { user, system } = process.cpuUsage(cpu);
    const elapsed = performance.now() - start;
    return {
      cpu: (user + system) / 1000 / elapsed,
      loop: performance.eventLoopUtilization(loop).utilization,
    };
  };
}
