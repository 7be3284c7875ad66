import { Looks } from './looks.ts';

/** The polling interval, in ms. Most polls are requests to an API server that is already busy. */
const PAUSE = 150;

/** Returns when the condition holds; throws an Error that names it after `timeoutMs`. */
export async function until(
  what: string,
  timeoutMs: number,
  condition: () => Promise<boolean>,
): Promise<void> {
  const end = Date.now() + timeoutMs;
  const looks = new Looks(PAUSE);
  while (!(await condition())) {
    if (Date.now() > end) throw new Error(`not within ${timeoutMs} ms: ${what}`);
    await looks.next();
  }
}
