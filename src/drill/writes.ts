/** What a drill writes itself, so that there is something that could be lost. */
import { abortable } from '../base/abortable.ts';
import { UserError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { DRILL_SCHEMA } from '../database/accounts.ts';
import { parseConnectionUrl } from '../database/connection-url.ts';
import { Interrupted } from '../load/interrupted.ts';

/** Between two writes; ms. */
export const WRITE_PAUSE = 10;
/** How long writes may stay away after a fault; ms. */
export const WRITES_TIMEOUT = 60_000;

/** Writes that go on while something happens to the database or the ledger. */
export interface Writes {
  /** How many are acknowledged, as far as it is known here. */
  readonly count: number;
  start(signal?: AbortSignal): Promise<void>;
  /** Resolves when a write that was begun after the call is acknowledged; false when none is for too long. */
  next(signal: AbortSignal): Promise<boolean>;
  /** Stops writing. @returns the numbers that were acknowledged and are not there. @throws when that can't be seen */
  lost(signal?: AbortSignal): Promise<readonly number[]>;
  /** Takes everything of its own away; once `signal` is aborted, that is tried once only. */
  end(signal?: AbortSignal): Promise<void>;
}

/** False when writes stay away for too long. */
export async function untilAcknowledged(isExpected: () => boolean, signal: AbortSignal): Promise<boolean> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(WRITES_TIMEOUT)]);
  while (!isExpected() && !limit.aborted) await sleep(WRITE_PAUSE);
  return isExpected();
}

/** Waits for `work` no longer than until the user has ended it. @throws Interrupted */
export async function unlessInterrupted<Result>(
  work: Promise<Result>,
  signal?: AbortSignal,
): Promise<Result> {
  if (signal === undefined) return work;
  return abortable(work, signal).catch((error: unknown) => {
    throw error === signal.reason ? new Interrupted() : error;
  });
}

/** A drill removes its schema. @throws UserError when that is the application's */
export function requireFreeSchema(url: string): void {
  if (parseConnectionUrl(url).database === DRILL_SCHEMA)
    throw new UserError(
      `the application's database is called ${DRILL_SCHEMA}, which this drill would remove: drill one with another name`,
    );
}
