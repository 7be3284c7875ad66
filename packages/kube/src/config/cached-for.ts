/** Caches an expensive value for a limited time. Concurrent callers share one attempt, and a failure is not cached. */

/**
 * @param kept the lifetime in ms, or a function that returns a value's expiry time on the `now` clock
 * @param now returns the time in ms
 * @returns a getter, which bypasses the cache when it is called with true
 */
export function cachedFor<T>(
  kept: number | ((value: T) => number),
  make: () => Promise<T>,
  now: () => number = Date.now,
): (fresh?: boolean) => Promise<T> {
  let last: { readonly value: T; readonly until: number } | undefined;
  let making: Promise<T> | undefined;
  const renew = async (): Promise<T> => {
    try {
      const value = await make();
      last = { value, until: typeof kept === 'number' ? now() + kept : kept(value) };
      return value;
    } finally {
      making = undefined;
    }
  };
  return async (fresh = false) => {
    if (!fresh && last !== undefined && now() < last.until) return last.value;
    making ??= renew();
    return making;
  };
}
