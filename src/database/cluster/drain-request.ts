/** Before several servers become a single one, the primary lets its clients' sessions wait. See `awaitsDrain` in lease.ts. */
import { pollUntil } from '../../base/poll.ts';
import type { LeaseStore } from './lease-store.ts';
import type { DatabaseLease } from './lease.ts';

/** All values are in ms. The timeout exceeds that of a drain, and also ends the wait for a primary that has failed. */
const TIMING = { interval: 20, timeout: 8_000 } as const;

/** @returns false if a member has changed the lease at the same time */
export async function requestDrain(store: LeaseStore, signal: AbortSignal): Promise<boolean> {
  return (await store.change(await store.read(signal), { awaitsDrain: true }, signal)).isDone;
}

/** Resolves when the other members may stop. */
export async function untilDrained(
  lease: () => Promise<DatabaseLease> | DatabaseLease | undefined,
): Promise<void> {
  await pollUntil(async () => (await lease())?.awaitsDrain !== true, TIMING);
}
