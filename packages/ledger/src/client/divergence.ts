/** A log whose state in the database does not extend what was signed. It is part of the published types, so it imports nothing. */
export interface Divergence {
  readonly log: string;
  /** The number of entries that were signed or acknowledged. */
  readonly had: number;
  /** The number of entries in the database. */
  readonly has: number;
  /** The time of the last entry in the database. */
  readonly time?: string | undefined;
  /** Its tables contradict each other, so there is no state that it could continue from. */
  readonly isDamaged: boolean;
}
