/** The think time of the users in a test. */
import { setTimeout as delay } from 'node:timers/promises';
import { inSoak } from './soak.ts';

/** The total rate of all users of one load. Without a limit they would starve the tests that run beside them. */
const REQUESTS_A_SECOND = inSoak(Infinity, 300);

/** Waits before the next request of one of `users` users. */
export async function think(users: number): Promise<void> {
  if (REQUESTS_A_SECOND < Infinity) await delay((users * 1000) / REQUESTS_A_SECOND);
}
