/** Sleeping that an AbortSignal cuts short. */
import { setTimeout } from 'node:timers/promises';

/**
 * Resolves after `ms`, or as soon as `signal` is aborted. It never rejects, so the caller's loop checks the signal.
 * With `ref: false` the timer does not keep the process alive.
 */
export async function sleep(
  ms: number,
  signal?: AbortSignal,
  { ref = true }: { readonly ref?: boolean } = {},
): Promise<void> {
  // Node warns about a deadline that has already passed.
  await setTimeout(Math.max(0, ms), undefined, { signal, ref }).catch(() => undefined);
}

/** Resolves after `ms`. @throws an AbortError as soon as `signal` is aborted */
export function sleepOrThrow(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return setTimeout(Math.max(0, ms), undefined, { signal });
}

/** A timer may fire this many ms early, which must not make it wait for the same tick again. */
const TIMER_SLACK = 5;

/**
 * Returns the ms until the next multiple of `interval`. Periodic work that waits for it shares one wake-up, and finds
 * the CPU's caches warm.
 */
export function untilTick(interval: number, now: number = performance.now()): number {
  return interval + TIMER_SLACK - ((now + TIMER_SLACK) % interval);
}
