/**
 * How long a primary may be unresponsive before a failover. The timeout starts at `database.failoverTimeout` and grows while the host is
 * overloaded, or when failovers follow each other: another member of an overloaded host is just as slow. Pure.
 */
import { restartDelay } from '@holdfast/base';

/** The default of `database.failoverTimeout`, in ms. All other member timeouts are written for this value. */
export const DEFAULT_TIMEOUT = 2_000;
/** The timeout grows to at most this many ms, unless the setting itself is larger. */
const LONGEST = 32_000;

/** A primary that has lasted this many ms shows that the last failover helped. */
export const STABLE_PRIMARY = 300_000;

/** The primary publishes these in the lease, so that it and its standby use the same timeout. */
export interface FailoverTimeouts {
  /** The configured timeout, in ms. */
  readonly base: number;
  /** The effective timeout, in ms. */
  readonly current: number;
  /** How many primaries in a row were replaced for being unresponsive, each before it had become stable. */
  readonly failovers: number;
  /** How long a write of the lease takes, in ms, if that is slow. */
  readonly write?: number | undefined;
}

/** @param delay how late this host runs its timers, in ms */
export function timeoutsFor(base: number, failovers: number, delay: number): FailoverTimeouts {
  const factor = Math.max(2 ** Math.max(0, failovers - 1), factorFor(delay, base));
  return { base, failovers, current: Math.max(base, Math.min(LONGEST, base * factor)) };
}

/** Explains why the timeout has grown. Returns undefined if it has not. */
export function backoffNote(timeouts: FailoverTimeouts | null): string | undefined {
  if (timeouts === null || timeouts.current <= timeouts.base) return undefined;
  const { base, current, failovers } = timeouts;
  const why = failovers > 1 ? `${failovers} failovers in a row have not helped` : 'the host is overloaded';
  return `The failover timeout has grown from ${base / 1_000} s to ${current / 1_000} s, because ${why}.`;
}

/** A heartbeat waits for the scheduler about this many times on its way, including a margin for slow ones. */
const STEPS = 32;

/** Returns the power of two by which a timeout must grow on a host with this scheduling delay. */
export function factorFor(delay: number, timeout: number): number {
  return 2 ** Math.max(0, Math.ceil(Math.log2((delay * STEPS) / timeout)));
}

/** How long a measured delay is remembered, in ms. */
const WINDOW = 30_000;
/** A process that was frozen once or twice says nothing about the load, so this many of the longest delays are ignored. */
const OUTLIERS = 2;
/** Delays below this many ms occur on any busy host, where the default timeout still works. */
const NORMAL = 100;

/** How late this process has run its timers recently. */
export class SchedulingDelay {
  #samples: { readonly at: number; readonly delay: number }[] = [];

  note(delay: number, at: number): void {
    const recent = this.#samples.filter((sample) => at - sample.at < WINDOW);
    this.#samples = delay > NORMAL ? [...recent, { at, delay }] : recent;
    this.#samples.sort((one, other) => other.delay - one.delay);
  }

  /** The recent scheduling delay, in ms. */
  get recent(): number {
    return this.#samples[OUTLIERS]?.delay ?? 0;
  }
}

/** A write of the lease that takes this many ms is worth reporting. */
const SLOW_WRITE = 1_000;

/** How long this member's last two writes of the lease have taken. One slow write, as in an election of etcd, says nothing. */
export class WriteLatency {
  #times: number[] = [];
  measuredAt = -Infinity;

  note(ms: number, at: number): void {
    this.#times = [...this.#times.slice(-1), ms];
    this.measuredAt = at;
  }

  /** In ms. */
  get last(): number {
    return this.#times.at(-1) ?? 0;
  }

  /**
   * Returns the time in ms, rounded to seconds, or undefined unless writes are slow.
   * @param reported what the lease says, which stands until this member has measured
   */
  slowWrite(reported: number | undefined): number | undefined {
    if (this.#times.length < 2) return reported;
    const ms = Math.min(...this.#times);
    return ms < SLOW_WRITE ? undefined : 1_000 * Math.round(ms / 1_000);
  }
}

/** The attempts to start or clone since the last success, and the earliest time for the next one. */
export const NO_BACKOFF: { readonly attempts: number; readonly until: number } = { attempts: 0, until: 0 };

export function afterAttempt({ attempts }: typeof NO_BACKOFF, now: number): typeof NO_BACKOFF {
  return { attempts: attempts + 1, until: now + restartDelay(attempts + 1) };
}
