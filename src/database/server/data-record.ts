/** How the record of a database (data-stamp.ts) moves on, and what follows from it for a single server. Pure. */
import { ANY_HISTORY, recordMismatch, type DataStamp, type StoredData } from '../data-stamp.ts';
import type { Lease } from '../replication/lease.ts';

/** The record of a database that has existed, and whose stamp is not known. */
export const EXISTED: DataStamp = { history: ANY_HISTORY, epoch: 0, isSingle: false };

/**
 * The record by which a person accepts the data as it is. It begins a new history, so it holds only until the server has stamped
 * the data, and the data that was given up is another database from then on.
 */
export function acceptance(newHistory: string): DataStamp {
  return { history: newHistory, epoch: 0, isSingle: true, isAccepted: true };
}

/** The record once `stamp` has been seen. It never goes back, and never changes to another database. */
export function advanced(record: DataStamp | undefined, stamp: DataStamp | undefined): DataStamp | undefined {
  if (stamp === undefined) return record;
  if (record === undefined || record.history === ANY_HISTORY) return stamp;
  return stamp.history === record.history && stamp.epoch > record.epoch ? stamp : record;
}

/** What members write into their data under this lease. A primary that is being promoted may not have done so yet. */
export function stampOfLease({ history, epoch, state }: Lease): DataStamp | undefined {
  return history === null || state === 'promoting' ? undefined : { history, epoch, isSingle: false };
}

export interface SingleData extends StoredData {
  /** Whether the file that members keep beside their data allows this history. */
  readonly isOfMember: (history: string) => boolean;
}

/** Why a single server must not work on the data. Members of a release without stamps left only their history. */
export function singleMismatch(record: DataStamp | undefined, data: SingleData): string | undefined {
  if (record === undefined || record.isAccepted === true) return undefined;
  const isUnstamped = data.hasData && data.stamp === undefined && !record.isSingle;
  return isUnstamped && data.isOfMember(record.history) ? undefined : recordMismatch(record, data);
}

/** The next stamp of data that matches the record. */
export function nextStamp(
  record: DataStamp | undefined,
  stamp: DataStamp | undefined,
  newHistory: string,
): DataStamp {
  const { history, epoch } = advanced(record, stamp) ?? EXISTED;
  return { history: history === ANY_HISTORY ? newHistory : history, epoch: epoch + 1, isSingle: true };
}

const CONTINUE = 'or continue with the data as it is: holdfast database switchover --to';

/** What the user is told about a mismatch of the server `id`. */
export function mismatchProblem(id: string, mismatch: string): string {
  return `${mismatch}. It takes no writes. Put the latest data back, ${CONTINUE} ${id}`;
}

export function isMismatchProblem(problem: string | undefined): boolean {
  return problem?.includes(CONTINUE) === true;
}
