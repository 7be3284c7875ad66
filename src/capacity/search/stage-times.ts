/** Computes the duration of a stage. Pure. */

/** The shares of the total duration that a stage settles for, and is measured for during the ramp-up and the search. */
const SETTLE = 1 / 240;
const RAISE = 3 / 240;
const SEARCH = 5 / 240;
/** The shortest settling and measuring times, in ms. */
const LEAST_SETTLE = 200;
const LEAST_MEASURE = 400;
/**
 * A p99 of fewer requests than this means nothing, so a stage is extended to reach it, by at most the factor `LONGER`.
 */
const LEAST_REQUESTS = 200;
const LONGER = 3;

/**
 * @param duration the total duration in ms
 * @param rate requests per second
 */
export function stageTimes(
  duration: number,
  phase: 'raise' | 'search',
  rate: number,
): { readonly settle: number; readonly measure: number } {
  const measure = Math.max(LEAST_MEASURE, duration * (phase === 'raise' ? RAISE : SEARCH));
  const needed = (LEAST_REQUESTS * 1000) / rate;
  return {
    settle: Math.max(LEAST_SETTLE, duration * SETTLE),
    measure: Math.min(LONGER * measure, Math.max(measure, needed)),
  };
}
