/** The argument and result types of `SessionStore`. */
import type { Member } from '../protocol/handoff-table.ts';

/** What to do with a request for a slot. */
export type Admission =
  | { readonly to: 'run' | 'wait' | 'nobody' }
  | { readonly to: 'forward'; readonly owner: Member };

/** Whether a response may be sent. `wait` means not now, but possibly later. */
export type MayRespond = 'yes' | 'wait' | 'no';

/** A running request. `ownership` identifies the period of ownership in which it began. */
export interface RunningRequest {
  readonly slot: number;
  readonly ownership: number;
}

/** The write tickets that were resolved since the last call of `takeResolvedTickets`. */
export interface ResolvedTickets {
  /** The tickets of acknowledged writes. */
  readonly settled: readonly number[];
  /** The tickets of writes whose outcome this instance will never learn. */
  readonly lost: readonly number[];
}

/** A session write, with the ticket on which its caller waits. */
export interface SessionWrite {
  /** The value as JSON text, or undefined to delete the session. */
  readonly text: string | undefined;
  readonly formatVersion: number;
  readonly ticket: number;
  readonly now: number;
}
