/** What the parts of a primary's comparison share. It lasts as long as that member is the primary. */
import type { Log } from '@holdfast/base';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { ComparisonRecord } from './comparison-record.ts';
import type { Survey } from './survey.ts';

export interface ComparisonState {
  /** It is newer than the lease's. */
  record: ComparisonRecord;
  lease: DatabaseLease;
  /** Why each server could not be compared at the last attempt. */
  readonly failures: Map<string, string>;
  readonly survey: Survey;
  readonly others: () => readonly string[];
  /** Returns whether schema changes are still coming, so that it is too early to compare or clone. */
  readonly isMigrating: () => Promise<boolean>;
  readonly log: Log;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
}

/** See `FoundDifference`. */
export function basisOf({ lease, survey }: ComparisonState, server: string): string {
  return `${lease.primary ?? ''} ${survey.peer(server).runId ?? ''}`;
}
