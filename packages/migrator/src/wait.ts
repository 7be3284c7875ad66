/**
 * Polls the journal until every file that a set's instances need is applied, for processes that must not start on an
 * older schema. It does not wait for contract migrations, which themselves wait for the instances. A read-only account
 * is enough.
 */

import { OperationError, UserError } from '@holdfast/base';
import { MigrationRefused } from './migration-failure.ts';
import type { MigrationSet } from './files/migration-set.ts';
import { migrationStatus, type MigrationStatus } from './migration-status.ts';
import { waitUntil, type ReportWait } from './connection/wait-for-database.ts';

export interface MigrationWait {
  /** The database's URL, with any account that may read. See connection-url.ts. */
  readonly url: string;
  readonly set: MigrationSet;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** A failed migration is reported once, and again only if its error changes. */
  readonly waiting: ReportWait;
  /** Keeps waiting after a migration has failed, so that the waiter need not restart once it is fixed. */
  readonly throughFailures?: boolean;
  /** See `migrationStatus`. */
  readonly isSuperseded?: boolean;
}

/** The result of one poll of the journal. */
export type WaitVerdict =
  | { readonly kind: 'done' }
  | { readonly kind: 'wait'; readonly missing: string }
  /** A statement failed, and no migrator is running. */
  | { readonly kind: 'failed'; readonly problem: string }
  /** The files do not match what was applied, which waiting will not change. */
  | { readonly kind: 'refused'; readonly problem: string };

const pollTimeoutMs = 20_000;

/** Decides what a status means for a waiter. A database that is ahead of the set is fine. Pure. */
export function waitVerdict(status: MigrationStatus): WaitVerdict {
  const { state, applied, pending, problem = '' } = status;
  const next = status.files.find(({ file, state }) => file !== undefined && state !== 'applied')?.file ?? '';
  const progress = `${applied} of ${applied + pending} migrations are applied, next is ${next}`;
  switch (state) {
    case 'applied':
      return { kind: 'done' };
    case 'pending':
      return { kind: 'wait', missing: problem === '' ? progress : `${progress}: ${problem}` };
    case 'running':
      return { kind: 'wait', missing: `${progress}; a migrator is running` };
    case 'interrupted':
      return { kind: 'wait', missing: `${progress}, which a migrator left unfinished` };
    case 'failed':
      return { kind: 'failed', problem };
    case 'changed':
    case 'missing':
      return { kind: 'refused', problem };
  }
}

/**
 * @throws OperationError after `timeoutMs`, and for a failed migration unless `throughFailures` is set
 * @throws MigrationRefused if the database can never match the set
 */
export async function waitForMigrations(input: MigrationWait): Promise<void> {
  const { url, set, throughFailures = false, isSuperseded = false, waiting, ...wait } = input;
  let seenFailing: string | undefined;
  const poll = async (signal: AbortSignal): Promise<string | undefined> => {
    const verdict = await pollOnce({ url, set, isSuperseded, signal });
    if (verdict.kind !== 'failed') seenFailing = undefined;
    switch (verdict.kind) {
      case 'done':
        return undefined;
      case 'wait':
        return verdict.missing;
      case 'refused':
        throw new MigrationRefused([verdict.problem]);
      case 'failed':
        // The journal and the lock are read separately, and a migrator may have started or stopped in between. So a
        // failure must be seen twice.
        if (seenFailing === verdict.problem && !throughFailures)
          throw new OperationError(describeFailure(verdict.problem));
        seenFailing = verdict.problem;
        return describeFailure(verdict.problem);
    }
  };
  await waitUntil({ ...wait, poll, waiting: reportingFailuresOnce(waiting) });
}

const FAILURE = 'a migration failed: ';

function describeFailure(problem: string): string {
  return `${FAILURE}${problem}`;
}

/** Reports each failure only once, because its message is long and it may last for hours. */
function reportingFailuresOnce(waiting: ReportWait): ReportWait {
  let reported: string | undefined;
  return (missing, waitedMs) => {
    if (missing === reported) return;
    reported = missing.startsWith(FAILURE) ? missing : undefined;
    waiting(missing, waitedMs);
  };
}

/** An unreachable database is waited for like one that has not been migrated. */
async function pollOnce(options: {
  url: string;
  set: MigrationSet;
  isSuperseded: boolean;
  signal: AbortSignal;
}): Promise<WaitVerdict> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(pollTimeoutMs)]);
  try {
    return waitVerdict(await migrationStatus({ ...options, signal, forInstances: true }));
  } catch (error) {
    if (error instanceof UserError || !(error instanceof OperationError)) throw error;
    return { kind: 'wait', missing: error.message };
  }
}
