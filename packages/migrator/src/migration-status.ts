/**
 * Reports how much of a migration set a database has applied. It reads the journal and, before the first run, checks
 * for foreign objects, so a read-only account is enough.
 */

import { OperationError } from '@holdfast/base';
import { connect, disconnect, reasonOf } from './connection/connect.ts';
import { Journal } from './journal/journal.ts';
import { holderElsewhere } from './locks/lease.ts';
import { lockHolder } from './locks/server-lock.ts';
import { isRepeatableVersion, type MigrationSet } from './files/migration-set.ts';
import { fileStatuses, type FileState, type FileStatus } from './plan.ts';
import { firstRunBlockers } from './adopt/first-run-blockers.ts';

export type MigrationState =
  /** Every file of the set is applied as it is now. The database may be ahead of the set. */
  | 'applied'
  | 'pending'
  /** A migrator is running. */
  | 'running'
  /** A migrator was interrupted, and the next run will resume. */
  | 'interrupted'
  | 'failed'
  | 'changed'
  | 'missing';

export interface MigrationStatus {
  readonly state: MigrationState;
  /** How many files of the set are applied. */
  readonly applied: number;
  /** How many files of the set are pending. */
  readonly pending: number;
  readonly files: readonly FileStatus[];
  /** The first problem, or the reason why a first run would be refused. */
  readonly problem?: string;
}

/** File states from worst to best. The worst state of any file is the state of the whole set. */
const worst = ['changed', 'missing', 'failed', 'unfinished', 'pending'] as const satisfies FileState[];

/**
 * Queries the database once.
 * @throws UserError or OperationError if it cannot be queried
 */
export async function migrationStatus(options: {
  readonly url: string;
  readonly set: MigrationSet;
  /** Cancels the query, which then throws as for a lost connection. */
  readonly signal?: AbortSignal;
  /** Reports only on what this set's instances need, so a contract migration may still be pending. */
  readonly forInstances?: boolean;
  /** A later set is active, and has left the code of these instances unchanged. */
  readonly isSuperseded?: boolean;
}): Promise<MigrationStatus> {
  const target = await connect(options.url, options.signal);
  try {
    const { connection, database } = target;
    const rows = await new Journal(connection, database).rows();
    const all = fileStatuses(options.set, rows);
    const [obstacle] = await firstRunBlockers(target, options.set, rows);
    const needed = options.forInstances === true ? all.filter(isNeeded) : all;
    const files = options.isSuperseded === true ? needed.filter(isNeededIfSuperseded) : needed;
    const isRunning =
      (await lockHolder(connection, database)) !== undefined ||
      (await holderElsewhere(connection, database)) !== undefined;
    const status = summary(files, isRunning);
    return obstacle === undefined ? status : { ...status, problem: obstacle };
  } catch (error) {
    throw new OperationError(`the journal of ${target.database} can't be read: ${reasonOf(error)}`, {
      cause: error,
    });
  } finally {
    await disconnect(target);
  }
}

/** Instances also work before the contract migration is applied. A mismatch with the journal is always reported. */
function isNeeded({ phase, state }: FileStatus): boolean {
  return phase !== 'contract' || state === 'changed' || state === 'missing';
}

/**
 * The later set has been checked against the journal, and may have added a contract, edited a repeatable file or repaired a checksum. Only
 * a schema that is older than the superseded set, as after a restore, is still a reason to wait.
 */
function isNeededIfSuperseded({ version, state }: FileStatus): boolean {
  return state !== 'changed' && state !== 'missing' && !isRepeatableVersion(version);
}

/** Returns the state of the whole set. `isRunning` means that a migrator holds the lock. */
export function summary(found: readonly FileStatus[], isRunning: boolean): MigrationStatus {
  const files = isRunning ? found.map(withoutInterruption) : found;
  const known = files.filter(({ file }) => file !== undefined);
  const applied = known.filter(({ state }) => state === 'applied').length;
  const state = worst.find((state) => files.some((file) => file.state === state));
  const problem = files.find((file) => file.state === state && file.problem !== undefined)?.problem;
  return {
    state: overall(state, isRunning),
    applied,
    pending: known.length - applied,
    files,
    ...(problem === undefined ? {} : { problem }),
  };
}

/** While a migrator runs, an unfinished file is in progress and not interrupted. */
function withoutInterruption(file: FileStatus): FileStatus {
  if (file.state !== 'unfinished') return file;
  const { problem: _, ...rest } = file;
  return rest;
}

function overall(state: (typeof worst)[number] | undefined, isRunning: boolean): MigrationState {
  switch (state) {
    case undefined:
      return 'applied';
    case 'changed':
    case 'missing':
      return state;
    case 'failed':
    case 'pending':
      return isRunning ? 'running' : state;
    case 'unfinished':
      return isRunning ? 'running' : 'interrupted';
  }
}
