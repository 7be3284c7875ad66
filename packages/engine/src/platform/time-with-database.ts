/** Keeps time without a database from counting against an instance's start deadline. Pure. */
import type { DatabaseObservation, InstanceObservation } from './observation.ts';

/** The kubelet's longest delay before it restarts a crashing container, in ms. */
const LONGEST_BACKOFF = 300_000;

export interface DatabaseClock {
  readonly database: Pick<DatabaseObservation, 'state' | 'readySince'>;
  readonly now: number;
}

export function isDatabaseDown({ state }: DatabaseClock['database']): boolean {
  return state !== 'none' && state !== 'ready';
}

/**
 * Returns whether the database has been up for the whole time that an instance is allowed to become ready. An instance
 * whose last failure was before the database came back also gets the time until the kubelet restarts it.
 * @param allowance in ms
 */
export function hadTimeWithDatabase(
  { attemptedAt = Infinity }: Pick<InstanceObservation, 'attemptedAt'>,
  allowance: number,
  { database, now }: DatabaseClock,
): boolean {
  if (isDatabaseDown(database)) return false;
  const { readySince = -Infinity } = database;
  return now - readySince >= allowance + (attemptedAt < readySince ? LONGEST_BACKOFF : 0);
}
