/** An instance is not to blame for time in which it had no database. Pure. */
import type { DatabaseObservation, InstanceObservation } from './observation.ts';

/** The kubelet waits at most this long before it restarts a container that keeps failing; ms. */
const LONGEST_BACKOFF = 300_000;

export interface DatabaseClock {
  readonly database: Pick<DatabaseObservation, 'state' | 'readySince'>;
  readonly now: number;
}

export function isDatabaseDown({ state }: DatabaseClock['database']): boolean {
  return state !== 'none' && state !== 'ready';
}

/**
 * Whether the database has been there for all of the time that an instance may take to get ready. An instance that last failed
 * before the database was back also gets the time until the kubelet restarts it.
 * @param allowance ms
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
