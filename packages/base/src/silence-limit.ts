/** A time limit for work that grows with the data: it may take any time, but must keep making progress. */
import { OperationError } from './errors.ts';

/** How often a gauge is read within the limit. */
const READINGS = 10;

/**
 * Runs `work`, and aborts its signal when it has not called `progress` for `ms`.
 * @param gauge for work that reports nothing: each change of its value counts as progress
 * @throws whatever `work` throws
 */
export async function withSilenceLimit<Result>(
  ms: number,
  work: (signal: AbortSignal, progress: () => void) => Promise<Result>,
  gauge?: () => number,
): Promise<Result> {
  const limit = new AbortController();
  const abort = (): void => limit.abort(new OperationError(`no progress for ${ms / 1_000} s`));
  let timer = setTimeout(abort, ms);
  const progress = (): void => {
    clearTimeout(timer);
    timer = setTimeout(abort, ms);
  };
  let reading = gauge?.();
  const read = (): void => {
    const before = reading;
    reading = gauge?.();
    if (reading !== before) progress();
  };
  const readings = gauge && setInterval(read, ms / READINGS);
  try {
    return await work(limit.signal, progress);
  } finally {
    clearInterval(readings);
    clearTimeout(timer);
  }
}
