/**
 * Decides how much of a time limit a start has used. A limit is meant to end a start that is stuck, so it begins again with each
 * milestone, and the time in which the machine holds the work up does not count. Pure.
 */
import type { ThreadActivity } from './thread-activity.ts';

/** What the system says of the work at one moment. */
export interface Sighting {
  /** What has been reached. They must come from a finite set, so no time or attempt number may be in them. */
  readonly milestones?: readonly string[];
  /** The threads that do the work, if it runs on this machine. */
  readonly threads?: readonly ThreadActivity[];
  /** The work grows with the data, like a migration or a clone, so using a CPU is progress too. */
  readonly growsWithData?: boolean;
  /** Somebody else does the work and watches over it, as a kubelet does when it pulls an image. */
  readonly isUnderWay?: boolean;
}

export interface Patience {
  /** The ms that count against the limit. */
  readonly used: number;
  /** The time of the last sighting, in ms on a monotonic clock. */
  readonly at: number;
  readonly threads: readonly ThreadActivity[];
  readonly reached: ReadonlySet<string>;
}

/** The most ms that one interval counts. A longer one means that the observer or the whole machine was paused. */
const LONGEST_STEP = 5_000;
/** Every interval counts at least by this share, so a wait ends even if a signal is wrong for ever. */
const LEAST_SHARE = 0.01;

export function fullPatience(at: number): Patience {
  return { used: 0, at, threads: [], reached: new Set() };
}

/** A milestone counts only once, so a process that starts and crashes in a loop makes no progress. */
export function afterSighting(before: Patience, sighting: Sighting, at: number): Patience {
  const { milestones = [], threads = [] } = sighting;
  if (milestones.some((one) => !before.reached.has(one)))
    return { used: 0, at, threads, reached: before.reached.union(new Set(milestones)) };
  const elapsed = Math.min(at - before.at, LONGEST_STEP);
  const own = Math.min(elapsed, ownTime(before.threads, sighting));
  return { ...before, used: before.used + Math.max(own, elapsed * LEAST_SHARE), at, threads };
}

/** Returns the CPU time of work that needs the machine, and Infinity for work that sleeps or is stopped. */
function ownTime(before: readonly ThreadActivity[], sighting: Sighting): number {
  const { threads = [], growsWithData = false, isUnderWay = false } = sighting;
  if (isUnderWay) return 0;
  const earlier = new Map(before.map((thread) => [thread.id, thread]));
  const growth = (thread: ThreadActivity, key: 'ran' | 'waited'): number =>
    Math.max(0, thread[key] - (earlier.get(thread.id)?.[key] ?? 0));
  // A thread on a slow disk wakes up between its requests, and one on a dead disk does not.
  const needsMachine = (thread: ThreadActivity): boolean =>
    thread.state === 'R' || (thread.state === 'D' && growth(thread, 'ran') + growth(thread, 'waited') > 0);
  if (!threads.some(needsMachine)) return Infinity;
  return growsWithData ? 0 : threads.reduce((sum, thread) => sum + growth(thread, 'ran'), 0);
}
