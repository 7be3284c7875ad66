/** Decides how a database's record (see data-stamp.ts) advances, and whether a single server may use its data. Pure. */
import { ANY_HISTORY, recordMismatch, type DataStamp, type StoredData } from './data-stamp.ts';
import type { DatabaseLease } from '../cluster/lease.ts';

/** The record of a database that has existed, and whose stamp is not known. */
export const EXISTED: DataStamp = { history: ANY_HISTORY, epoch: 0, isSingle: false };

/**
 * Returns the record with which the operator accepts the data as it is. It begins a new history, so it applies only
 * until the server has stamped the data. The abandoned data then counts as another database.
 */
export function acceptance(newHistory: string): DataStamp {
  return { history: newHistory, epoch: 0, isSingle: true, isAccepted: true };
}

/** Returns the record after `stamp` has been seen. It never goes backwards, and never changes to another database. */
export function advanced(record: DataStamp | undefined, stamp: DataStamp | undefined): DataStamp | undefined {
  if (stamp === undefined) return record;
  if (record === undefined || record.history === ANY_HISTORY) return stamp;
  return stamp.history === record.history && stamp.epoch > record.epoch ? stamp : record;
}

/**
 * Returns the stamp that members write under this lease. A primary that is being promoted may not have written it yet.
 */
export function stampOfLease({ history, epoch, state }: DatabaseLease): DataStamp | undefined {
  return history === null || state === 'promoting' ? undefined : { history, epoch, isSingle: false };
}

export interface SingleData extends StoredData {
  /** Returns whether the member's history file allows this history. */
  readonly isOfMember: (history: string) => boolean;
}

/**
 * Returns why a single server must not use the data. Members of a release that predates stamps left only a history
 * file.
 */
export function singleMismatch(record: DataStamp | undefined, data: SingleData): string | undefined {
  if (record === undefined || record.isAccepted === true) return undefined;
  const isUnstamped = data.hasData && data.stamp === undefined && !record.isSingle;
  return isUnstamped && data.isOfMember(record.history) ? undefined : recordMismatch(record, data);
}

/** Returns the next stamp for data that matches the record. */
export function nextStamp(
  record: DataStamp | undefined,
  stamp: DataStamp | undefined,
  newHistory: string,
): DataStamp {
  const { history, epoch } = advanced(record, stamp) ?? EXISTED;
  return { history: history === ANY_HISTORY ? newHistory : history, epoch: epoch + 1, isSingle: true };
}

const CONTINUE = 'or continue with the data as it is: holdfast database switchover --to';

/** Builds the user's message for a mismatch on server `id`. */
export function mismatchProblem(id: string, mismatch: string): string {
  return `${mismatch}. It takes no writes. Put the latest data back, ${CONTINUE} ${id}`;
}

export function isMismatchProblem(problem: string | undefined): boolean {
  return problem?.includes(CONTINUE) === true;
}
