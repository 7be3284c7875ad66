/** Polling for benchmarks. */
import { setTimeout as delay } from 'node:timers/promises';

const TIMEOUT_MS = 60_000;
/** The interval is short compared with everything that is measured. */
const POLL_MS = 5;

/**
 * Polls until `ask` returns a value.
 * @throws after a minute, naming `what`
 */
export async function eventually<T>(
  what: string,
  ask: () => Promise<T | undefined> | T | undefined,
): Promise<T> {
  const limit = AbortSignal.timeout(TIMEOUT_MS);
  for (;;) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    if (limit.aborted) throw new Error(`timed out after ${TIMEOUT_MS / 1000} s: ${what}`);
    await delay(POLL_MS);
  }
}
