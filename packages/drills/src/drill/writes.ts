/** The writes that a drill makes itself, so that there is something to lose. */
import { abortable, pollUntil, UserError } from '@holdfast/base';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { Interrupted } from '../load/interrupted.ts';

/** The pause between two writes, in ms. */
export const WRITE_PAUSE = 10;
/** How long writes may be unavailable after a fault, in ms. */
export const WRITES_TIMEOUT = 60_000;

/** A stream of writes that continues during a fault of the database or the ledger. */
export interface Writes {
  /** How many writes are known to be acknowledged. */
  readonly count: number;
  /** How many writes have failed, as an application would have seen it. None is retried. */
  readonly failed: number;
  /** They go through the SQL proxy, so a planned change may fail none. */
  readonly isProxied?: boolean;
  start(signal?: AbortSignal): Promise<void>;
  /** Resolves when a write that started after this call is acknowledged, or with false on a timeout. */
  next(signal: AbortSignal): Promise<boolean>;
  /**
   * Stops writing.
   * @returns the numbers that were acknowledged but are missing
   * @throws when that cannot be checked
   */
  lost(signal?: AbortSignal): Promise<readonly number[]>;
  /** Removes everything that it has created. Once `signal` is aborted, it makes only one attempt. */
  end(signal?: AbortSignal): Promise<void>;
}

/** Resolves with false when no write is acknowledged in time. */
export async function untilAcknowledged(isExpected: () => boolean, signal: AbortSignal): Promise<boolean> {
  await pollUntil(isExpected, { interval: WRITE_PAUSE, timeout: WRITES_TIMEOUT, signal });
  return isExpected();
}

/**
 * Waits for `work` until the user interrupts.
 * @throws Interrupted
 */
export async function unlessInterrupted<Result>(
  work: Promise<Result>,
  signal?: AbortSignal,
): Promise<Result> {
  if (signal === undefined) return work;
  return abortable(work, signal).catch((error: unknown) => {
    throw error === signal.reason ? new Interrupted() : error;
  });
}

/**
 * A drill drops its schema afterwards.
 * @throws UserError when that is the application's own database
 */
export function requireFreeSchema(url: string): void {
  if (parseConnectionUrl(url).database === DRILL_SCHEMA)
    throw new UserError(
      `the application's database is called ${DRILL_SCHEMA}, which this drill would remove: drill one with another name`,
    );
}
