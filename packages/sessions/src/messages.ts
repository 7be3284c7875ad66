/** The messages that instances exchange about sessions. `wire.ts` has their encoding. */

/** The approximate size limit of a message for which no user waits. Encoding a larger one would delay requests. */
export const BACKGROUND_CHARACTERS = 64 * 1024;

/** A session in transit. */
export interface CarriedSession {
  readonly slot: number;
  readonly key: string;
  /** The value as JSON text. */
  readonly text: string;
  /** The version of the application's value format. */
  readonly formatVersion: number;
  /** The time since its last use, in ms. It is relative, because instances' clocks need not agree. */
  readonly unused: number;
}

export type ReplicationEntry =
  | { readonly type: 'session'; readonly term: number; readonly session: CarriedSession }
  | { readonly type: 'deleted'; readonly term: number; readonly slot: number; readonly key: string }
  /** The entries between `whole` and `complete` are a full copy of these slots. */
  | { readonly type: 'whole' | 'complete'; readonly term: number; readonly slots: readonly number[] };

/** A replication message from an owner to a backup owner. */
export interface ReplicationMessage {
  /** The owner's run id. */
  readonly from: string;
  /** A number that increases with every copy from this owner. */
  readonly sequence: number;
  /** The epoch of the owner's table. */
  readonly epoch: number;
  readonly entries: readonly ReplicationEntry[];
}

export interface ReplicationResponse {
  /** The epoch of the backup owner's table. */
  readonly epoch: number;
  /**
   * The rejected slots, with the term that the backup owner knows. If that is the sender's term, it needs a full copy.
   */
  readonly refused: ReadonlyMap<number, number>;
}

/**
 * Sessions that an owner sends to the instance which will have the slots in table `epoch`. That table is not yet
 * published.
 */
export interface SessionImport {
  readonly epoch: number;
  /** The owner's run id. */
  readonly from: string;
  readonly slots: readonly number[];
  readonly sessions: readonly CarriedSession[];
  /** The id of a pre-copy, which is sent while the owner still serves the slots. */
  readonly preCopy?: string;
  /** The slots that have not been used since that pre-copy. Their sessions are left out. */
  readonly unchanged?: readonly number[];
}
