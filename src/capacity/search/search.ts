/**
 * How many users can be served: which number is tried next, and the answer once enough were tried. Pure: it looks only at
 * what was tried so far.
 *
 * First the load is raised by large steps until the target is missed. Then each trial is at the capacity that explains all
 * outcomes so far best, as thresholds of perception are measured (QUEST, Watson and Pelli 1983). A machine on which others
 * work, too, misses the target now and then with few users as well; this costs a trial, not the answer.
 */
import { likelyCapacity, type Trial } from './likely-capacity.ts';

export interface SearchOptions {
  /** The number that is tried first. */
  readonly first: number;
  /** There are no more users than this. */
  readonly most: number;
  /** How many trials there are around the knee, and how many if they do not agree. */
  readonly trials: number;
  readonly mostTrials: number;
}

export interface Capacity {
  /** 0: not even the smallest load. */
  readonly users: number;
  /** In nine of ten cases it lies between these. */
  readonly low: number;
  readonly high: number;
  /** All users that there are were served: it may be more. */
  readonly isAtLeast: boolean;
}

export const NOBODY: Capacity = { users: 0, low: 0, high: 0, isAtLeast: false };

export type Next =
  | { readonly kind: 'try'; readonly phase: 'raise' | 'search'; readonly users: number }
  | { readonly kind: 'done'; readonly capacity: Capacity };

/** From one load to the next while it is raised, and while one is looked for that is small enough. */
const RAISE = 2;
const LOWER = 8;
/** A range whose ends are further apart than this says little. */
const WIDE = 1.2;
/** So many misses mean that the load is too much. */
export const CERTAIN = 3;
/** How far from where the load was raised to it may lie: that may have ended too early, by several disturbances. */
const DOUBT = 16;

export function nextTrial(trials: readonly Trial[], options: SearchOptions): Next {
  const raised = raise(trials, options);
  if (raised.kind !== 'knee') return raised;
  const { least, most } = raised;
  const capacity = likelyCapacity(trials, { least, most });
  const isWide = capacity.high > capacity.low * WIDE;
  const wanted = isWide ? options.mostTrials : options.trials;
  if (trials.length < raised.used + wanted) return { kind: 'try', phase: 'search', users: capacity.users };
  return done(capacity, capacity.low >= options.most);
}

interface Knee {
  readonly kind: 'knee';
  /** Between these it lies. */
  readonly least: number;
  readonly most: number;
  /** So many trials were needed to find that. */
  readonly used: number;
}

function raise(trials: readonly Trial[], { first, most }: SearchOptions): Next | Knee {
  let [met, missed] = [0, Infinity];
  let users = Math.min(first, most);
  for (let at = 0; ; at += 1) {
    if (met > 0 && missed < Infinity)
      return { kind: 'knee', least: met / DOUBT, most: Math.min(most, missed * DOUBT), used: at };
    if (met >= most) return done({ users: most, low: most, high: most }, true);
    if (users < 1) return done(NOBODY, false);
    if (at === trials.length) return { kind: 'try', phase: 'raise', users };
    const isMet = verdictOn(trials.slice(0, at + 1), users, most);
    if (isMet === undefined) continue;
    if (isMet) met = users;
    else missed = users;
    users = isMet ? Math.min(most, users * RAISE) : lowered(users);
  }
}

/** One user is tried before it is said that nobody is served. */
function lowered(users: number): number {
  return users === 1 ? 0 : Math.max(1, Math.floor(users / LOWER));
}

/**
 * Whether so many users are served; undefined while that is open. One miss, or two, may be disturbances of the machine. No search
 * follows when all users are served, so that has to be so in most of their trials.
 */
function verdictOn(trials: readonly Trial[], users: number, most: number): boolean | undefined {
  const own = trials.filter((trial) => trial.users === users);
  const misses = own.filter(({ isMet }) => !isMet).length;
  if (misses >= CERTAIN) return false;
  return own.length - misses > (users === most ? misses : 0) ? true : undefined;
}

function done(found: Omit<Capacity, 'isAtLeast'>, isAtLeast: boolean): Next {
  return { kind: 'done', capacity: { ...found, isAtLeast } };
}
