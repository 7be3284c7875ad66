/**
 * Tells a process that hangs from one that is slow. Both fail to respond, so the kernel is the second witness: only the time in which
 * the process could have responded counts against it. Waiting for a CPU or a disk does not, and a successor would wait just as long.
 * Pure.
 */
import type { ThreadActivity } from './thread-activity.ts';

/** All values are in ms. */
export interface SilenceLimits {
  /** A process is reported once it could have responded for this long, or has not done so for `reportedAnyway`. */
  readonly reported: number;
  readonly reportedAnyway: number;
  /** It hangs once it has been stopped or asleep for this long, or has used this much CPU time. */
  readonly idle: number;
  readonly computing: number;
  /** The most that one interval between two samples counts. A longer one means that the observer or the whole machine was paused. */
  readonly step: number;
}

export const SILENCE_LIMITS: SilenceLimits = {
  reported: 5_000,
  reportedAnyway: 30_000,
  idle: 20_000,
  computing: 30_000,
  step: 2_000,
};

export interface Sample {
  /** In ms, on a monotonic clock. */
  readonly at: number;
  readonly threads: readonly ThreadActivity[];
}

/** How a process has spent the time since a request that it has not responded to, in ms. */
export type Silence = Readonly<Record<'stopped' | 'asleep' | 'computing' | 'disk' | 'starved', number>>;

export const NO_SILENCE: Silence = { stopped: 0, asleep: 0, computing: 0, disk: 0, starved: 0 };

export function isStopped(threads: readonly ThreadActivity[]): boolean {
  return threads.some(({ isMain, state }) => isMain && ['T', 't'].includes(state));
}

/** Adds the interval between two samples. */
export function longerSilence(
  silence: Silence,
  before: Sample,
  after: Sample,
  limits: SilenceLimits,
): Silence {
  const elapsed = Math.min(after.at - before.at, limits.step);
  const add = (kind: keyof Silence, ms: number): Silence => {
    const own = Math.max(0, Math.min(ms, elapsed));
    return { ...silence, starved: silence.starved + elapsed - own, [kind]: silence[kind] + own };
  };
  const earlier = new Map(before.threads.map((thread) => [thread.id, thread]));
  const growth = (threads: readonly ThreadActivity[], key: 'ran' | 'waited'): number =>
    threads.reduce((sum, one) => sum + one[key] - (earlier.get(one.id) ?? one)[key], 0);
  const wasIn = (wanted: string): boolean =>
    [...before.threads, ...after.threads].some(({ state }) => state === wanted);
  if (isStopped(after.threads)) return add('stopped', elapsed);
  if (wasIn('D')) return add('disk', elapsed);
  const mains = after.threads.filter(({ isMain }) => isMain);
  // The other threads do work that the main one may be waiting for, such as a server's queries.
  if (wasIn('R')) return add('computing', growth(mains, 'ran'));
  return add('asleep', elapsed - growth(after.threads, 'waited') - growth(after.threads, 'ran'));
}

export interface Verdict {
  readonly hangs: boolean;
  /** What the kernel says of the process. It has no figures, so that it stays the same while the silence lasts. */
  readonly cause: string;
}

const CAUSES: Readonly<Record<keyof Silence, string>> = {
  stopped: 'is stopped by a signal',
  asleep: 'does no work',
  computing: 'computes without a pause',
  disk: 'waits for a disk',
  starved: 'is busy or waits for a CPU',
};

/** Returns undefined for a silence that is too short to mention. */
export function judgeSilence(silence: Silence, limits: SilenceLimits): Verdict | undefined {
  const { stopped, asleep, computing, disk, starved } = silence;
  const longest = (...kinds: readonly [keyof Silence, ...(keyof Silence)[]]): string =>
    CAUSES[kinds.reduce((most, kind) => (silence[kind] > silence[most] ? kind : most))];
  const own = stopped + asleep + computing;
  if (stopped + asleep >= limits.idle) return { hangs: true, cause: longest('stopped', 'asleep') };
  if (computing >= limits.computing) return { hangs: true, cause: CAUSES.computing };
  if (own >= limits.reported) return { hangs: false, cause: longest('stopped', 'asleep', 'computing') };
  if (own + disk + starved < limits.reportedAnyway) return undefined;
  return { hangs: false, cause: longest('disk', 'starved') };
}
