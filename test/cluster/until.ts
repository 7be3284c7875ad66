import { setTimeout as delay } from 'node:timers/promises';

/** The polling interval, in ms. Most polls are requests to an API server that is already busy. */
const PAUSE = 150;

/** Returns when the condition holds; throws an Error that names it after `timeoutMs`. */
export async function until(
  what: string,
  timeoutMs: number,
  condition: () => Promise<boolean>,
): Promise<void> {
  const end = Date.now() + timeoutMs;
  while (!(await condition())) {
    if (Date.now() > end) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    await delay(PAUSE);
  }
}
