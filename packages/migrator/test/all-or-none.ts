/** Runs tasks in parallel and aborts all when one fails, so that a failed test does not hang. */

/** Starts `work` `count` times. It rejects with the first failure once all have finished. */
export async function allOrNone<Result>(
  count: number,
  work: (signal: AbortSignal, index: number) => Promise<Result>,
): Promise<Result[]> {
  const ended = new AbortController();
  let first: { readonly error: unknown } | undefined;
  const one = async (index: number): Promise<Result[]> => {
    try {
      return [await work(ended.signal, index)];
    } catch (error) {
      first ??= { error };
      ended.abort();
      return [];
    }
  };
  const results = await Promise.all(Array.from({ length: count }, (_, index) => one(index)));
  if (first) throw first.error;
  return results.flat();
}
