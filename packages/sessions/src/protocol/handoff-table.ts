/**
 * The table that instances receive: each slot's owner and backup owner, and since when. Instances are identified by run
 * id (`incarnation`), because a restarted process has lost its sessions even if it keeps its id. A table does not
 * change while it is in use.
 */

/** The member index that means no instance. */
export const NOBODY = 0xffff;
/** An instance in a table. */
export interface Member {
  readonly id: string;
  readonly incarnation: string;
  /** The URL of its handoff API, as `http://HOST:PORT`. */
  readonly url: string;
  /** The URL at which it serves users, as `http://HOST:PORT`. */
  readonly http: string;
}

export interface HandoffTable {
  readonly service: string;
  /** The table's version, which starts at 1 and increases with every change. */
  readonly epoch: number;
  readonly members: readonly Member[];
  /** The run ids that are known to have exited. */
  readonly gone: ReadonlySet<string>;
  /** Each slot's owner, as an index into `members` or `NOBODY`. `seconds` has the backup owners. */
  readonly owners: Uint16Array;
  readonly seconds: Uint16Array;
  /** For each slot, the epoch in which its owner or backup owner last changed. */
  readonly terms: Uint32Array;
  /** For each slot, the epoch since which its owner has been a member without a break, or 0 if it has no owner. */
  readonly ownerSince: Uint32Array;
  readonly secondSince: Uint32Array;
}

/** One slot's row of a table. */
export interface SlotAssignment {
  readonly owner: Member | undefined;
  readonly second: Member | undefined;
  readonly term: number;
  readonly ownerSince: number;
  readonly secondSince: number;
}

export function assignmentOf(table: HandoffTable, slot: number): SlotAssignment {
  return {
    owner: table.members[table.owners[slot] ?? NOBODY],
    second: table.members[table.seconds[slot] ?? NOBODY],
    term: table.terms[slot] ?? 0,
    ownerSince: table.ownerSince[slot] ?? 0,
    secondSince: table.secondSince[slot] ?? 0,
  };
}

/**
 * Returns the epoch since which an instance has been a member of the slot without a break, or undefined if it is not
 * one.
 */
export function memberSince(seat: SlotAssignment, incarnation: string): number | undefined {
  if (seat.owner?.incarnation === incarnation) return seat.ownerSince;
  return seat.second?.incarnation === incarnation ? seat.secondSince : undefined;
}
