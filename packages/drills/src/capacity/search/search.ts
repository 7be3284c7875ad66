/**
 * Decides which user count to try next, and when the result is known. Pure: it depends only on the trials so far.
 *
 * First the load is raised in large steps until the target is missed. After that, each trial is at the capacity that
 * best explains all outcomes so far, as in the measurement of perception thresholds (QUEST, Watson and Pelli 1983). A
 * shared machine sometimes misses the target even with few users. That costs a trial, but does not spoil the result.
 */
import { likelyCapacity, type Trial } from './likely-capacity.ts';

export interface SearchOptions {
  /** The user count of the first trial. */
  readonly first: number;
  /** The number of users that are available. */
  readonly most: number;
  /** The number of trials near the knee, and the number if their results disagree. */
  readonly trials: number;
  readonly mostTrials: number;
}

export interface Capacity {
  /** It is 0 when even the smallest load misses the target. */
  readonly users: number;
  /** The bounds of the 90 % confidence interval. */
  readonly low: number;
  readonly high: number;
  /** All available users were served, so the real capacity may be higher. */
  readonly isAtLeast: boolean;
}

export const ZERO_CAPACITY: Capacity = { users: 0, low: 0, high: 0, isAtLeast: false };

export type SearchStep =
  | { readonly kind: 'try'; readonly phase: 'raise' | 'search'; readonly users: number }
  | { readonly kind: 'done'; readonly capacity: Capacity };

/** The factors by which the load is raised after a success, and lowered until the first success. */
const RAISE = 2;
const LOWER = 8;
/** An interval whose bounds differ by more than this factor needs more trials. */
const WIDE = 1.2;
/** This many misses prove that a load is too high. */
export const CERTAIN = 3;
/**
 * The capacity is searched within this factor of where the ramp-up stopped, because disturbances may have stopped it
 * early.
 */
const DOUBT = 16;

export function nextTrial(trials: readonly Trial[], options: SearchOptions): SearchStep {
  const raised = raise(trials, options);
  if (raised.kind !== 'knee') return raised;
  const { least, most } = raised;
  const capacity = likelyCapacity(trials, { least, most });
  const isWide = capacity.high > capacity.low * WIDE;
  const needed = isWide ? options.mostTrials : options.trials;
  if (trials.length < raised.used + needed) return { kind: 'try', phase: 'search', users: capacity.users };
  return done(capacity, capacity.low >= options.most);
}

interface Knee {
  readonly kind: 'knee';
  /** The bounds of the search. */
  readonly least: number;
  readonly most: number;
  /** The number of trials that the ramp-up took. */
  readonly used: number;
}

function raise(trials: readonly Trial[], { first, most }: SearchOptions): SearchStep | Knee {
  let met = 0;
  let missed = Infinity;
  let users = Math.min(first, most);
  for (let at = 0; ; at += 1) {
    if (met > 0 && missed < Infinity)
      return { kind: 'knee', least: met / DOUBT, most: Math.min(most, missed * DOUBT), used: at };
    if (met >= most) return done({ users: most, low: most, high: most }, true);
    if (users < 1) return done(ZERO_CAPACITY, false);
    if (at === trials.length) return { kind: 'try', phase: 'raise', users };
    const isMet = verdictOn(trials.slice(0, at + 1), users, most);
    if (isMet === undefined) continue;
    if (isMet) met = users;
    else missed = users;
    users = isMet ? Math.min(most, users * RAISE) : lowered(users);
  }
}

/** A single user is tried before the capacity is reported as zero. */
function lowered(users: number): number {
  return users === 1 ? 0 : Math.max(1, Math.floor(users / LOWER));
}

/**
 * Whether this many users are served, or undefined while that is open. One or two misses may be disturbances. When all
 * available users are served no search follows, so then most of their trials must succeed.
 */
function verdictOn(trials: readonly Trial[], users: number, most: number): boolean | undefined {
  const own = trials.filter((trial) => trial.users === users);
  const misses = own.filter(({ isMet }) => !isMet).length;
  if (misses >= CERTAIN) return false;
  return own.length - misses > (users === most ? misses : 0) ? true : undefined;
}

function done(found: Omit<Capacity, 'isAtLeast'>, isAtLeast: boolean): SearchStep {
  return { kind: 'done', capacity: { ...found, isAtLeast } };
}
