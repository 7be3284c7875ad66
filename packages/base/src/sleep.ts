/** Sleeping that an AbortSignal cuts short. */
import { setTimeout as delay } from 'node:timers/promises';

/**
 * Resolves after `ms`, or as soon as `signal` is aborted. It never rejects, so the caller's loop checks the signal.
 * With `ref: false` the timer does not keep the process alive.
 */
export function sleep(
  ms: number,
  signal?: AbortSignal,
  { ref = true }: { readonly ref?: boolean } = {},
): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  // Node's own promise makes an error for each abort, which costs a resting daemon a tenth of its CPU time.
  const { promise, resolve } = Promise.withResolvers<void>();
  const wake = (): void => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', wake);
    resolve();
  };
  // Node warns about a deadline that has already passed.
  const timer = setTimeout(wake, Math.max(0, ms));
  if (!ref) timer.unref();
  signal?.addEventListener('abort', wake);
  return promise;
}

/** Resolves after `ms`. @throws an AbortError as soon as `signal` is aborted */
export function sleepOrThrow(ms: number, signal: AbortSignal | undefined): Promise<void> {
  return delay(Math.max(0, ms), undefined, { signal });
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
