/** Polling with a deadline. */
import { sleep } from './sleep.ts';

export interface PollOptions {
  /** The pause between two attempts, in ms. */
  readonly interval: number;
  /** After this many ms one last attempt is made. An attempt in progress is not cancelled. */
  readonly timeout?: number;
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
  { interval, timeout, signal }: PollOptions,
): Promise<T | undefined> {
  const deadline = timeout === undefined ? undefined : AbortSignal.timeout(timeout);
  const limit = AbortSignal.any([deadline, signal].filter((one) => one !== undefined));
  while (true) {
    const result = await attempt();
    if (result !== undefined && result !== false) return result;
    // AbortSignal.any holds its sources weakly, so reading the deadline also keeps its timer from being collected.
    if (deadline?.aborted === true) return undefined;
    await sleep(interval, limit);
    if (signal?.aborted === true) return undefined;
  }
}
