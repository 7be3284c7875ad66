/**
 * Polls a database until a condition holds, reports what it is waiting for, and gives up after a timeout.
 * `waitForDatabase` is the simplest such wait.
 */

import { OperationError, sleepOrThrow } from '@holdfast/base';
import { probeDatabase, redacted } from '@holdfast/mariadb';

/** Reports what is still missing, and how many ms the wait has lasted. */
export type ReportWait = (missing: string, waitedMs: number) => void;

export interface Wait {
  /** Returns what is still missing, or undefined if nothing is. An exception ends the wait. */
  readonly poll: (signal: AbortSignal) => Promise<string | undefined>;
  readonly timeoutMs: number;
  /** Cancels the wait, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  /** Called whenever the missing thing changes, and otherwise every 10 s. */
  readonly waiting: ReportWait;
}

/** The interval between repeated reports, in ms. */
const reportMs = 10_000;

/** Returns the interval between polls, in ms. Most waits are short and hold up a start, so polling begins quickly. */
function intervalMs(waitedMs: number): number {
  return waitedMs < 30_000 ? 250 : 1_000;
}

const probeTimeoutMs = 5_000;

/** @throws OperationError that names what is still missing after `timeoutMs` */
export async function waitUntil({ poll, timeoutMs, signal, waiting }: Wait): Promise<void> {
  const startedAt = performance.now();
  let reported: { missing: string; at: number } | undefined;
  for (;;) {
    signal.throwIfAborted();
    const missing = await poll(signal);
    if (missing === undefined) return;
    signal.throwIfAborted();
    const now = performance.now();
    if (now - startedAt >= timeoutMs) {
      throw new OperationError(`gave up after ${Math.round(timeoutMs / 1000)} s: ${missing}`);
    }
    if (reported?.missing !== missing || now - reported.at >= reportMs) {
      waiting(missing, now - startedAt);
      reported = { missing, at: now };
    }
    const rest = startedAt + timeoutMs - now;
    await sleepOrThrow(Math.min(intervalMs(now - startedAt), rest), signal);
  }
}

export interface DatabaseWait extends Omit<Wait, 'poll'> {
  /**
   * Also waits for the account, because a server that is being set up rejects accounts that it will have in a moment.
   * If false, a rejected login ends the wait with an `OperationError`.
   */
  readonly forAccount: boolean;
}

/**
 * Waits until the database accepts the login in `url`.
 * @throws UserError for an invalid URL
 */
export async function waitForDatabase(url: string, { forAccount, ...wait }: DatabaseWait): Promise<void> {
  const poll = async (signal: AbortSignal): Promise<string | undefined> => {
    const answer = await probeDatabase(url, probeTimeoutMs, signal);
    if (answer.answers) return undefined;
    const what = answer.refused ? 'refuses this account' : 'does not respond';
    const missing = `the database ${redacted(url)} ${what}: ${answer.reason}`;
    if (answer.refused && !forAccount) throw new OperationError(missing);
    return missing;
  };
  await waitUntil({ ...wait, poll });
}
