/** Polling with a deadline. */
import { sleep } from './sleep.ts';

export interface PollOptions {
  /** The pause between two attempts, in ms. */
  readonly interval: number;
  /** After this many ms one last attempt is made. An attempt in progress is not cancelled. */
  readonly timeout?: number;
  /** The timeout starts again whenever this returns a new value other than undefined, which makes it a limit on silence. */
  readonly progress?: (() => unknown) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `attempt` until it returns something other than `undefined` or `false`. It is called at least once, even if
 * the signal is already aborted, and its errors are passed on.
 *
 * @returns that value, or undefined when the timeout or the signal came first
 * @example
 * const isUp = await pollUntil(() => isListening(port), { interval: 100, timeout: 5_000, signal });
 */
export async function pollUntil<T>(
  attempt: () => Promise<T | false | undefined> | T | false | undefined,
  { interval, timeout, progress = () => undefined, signal }: PollOptions,
): Promise<T | undefined> {
  let { isLate, limit } = deadlineAfter(timeout, signal);
  let reached = progress();
  while (true) {
    const result = await attempt();
    if (result !== undefined && result !== false) return result;
    const now = progress() ?? reached;
    if (now !== reached) ({ isLate, limit } = deadlineAfter(timeout, signal));
    reached = now;
    if (isLate()) return undefined;
    await sleep(interval, limit);
    if (signal?.aborted === true) return undefined;
  }
}

function deadlineAfter(
  timeout?: number,
  signal?: AbortSignal,
): { isLate: () => boolean; limit: AbortSignal } {
  const deadline = timeout === undefined ? undefined : AbortSignal.timeout(timeout);
  const limit = AbortSignal.any([deadline, signal].filter((one) => one !== undefined));
  // AbortSignal.any holds its sources weakly, so reading the deadline also keeps its timer from being collected.
  return { isLate: () => deadline?.aborted === true, limit };
}
