/** A time limit for work that grows with the data: it may take any time, but must keep making progress. */
import { OperationError } from './errors.ts';

/**
 * Runs `work`, and aborts its signal when it has not called `progress` for `ms`.
 * @throws whatever `work` throws
 */
export async function withSilenceLimit<Result>(
  ms: number,
  work: (signal: AbortSignal, progress: () => void) => Promise<Result>,
): Promise<Result> {
  const limit = new AbortController();
  const abort = (): void => limit.abort(new OperationError(`no progress for ${ms / 1_000} s`));
  let timer = setTimeout(abort, ms);
  try {
    return await work(limit.signal, () => {
      clearTimeout(timer);
      timer = setTimeout(abort, ms);
    });
  } finally {
    clearTimeout(timer);
  }
}
