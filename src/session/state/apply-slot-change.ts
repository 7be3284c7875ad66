/**
 * Updates an instance's state for one slot when a new table arrives. The table alone decides: its `since` shows whether
 * the instance has been a member without a break, and so whether its data is still complete.
 *
 * A table can change every slot while users wait, so the common case allocates as little as possible.
 */
import {
  newSlotState,
  NO_TICKETS,
  takeTickets,
  unsend,
  type SlotState,
  type Sessions,
} from './slot-state.ts';
import { memberSince, type Member, type SlotAssignment } from '../../protocol/handoff-table.ts';

export interface Imported {
  readonly epoch: number;
  readonly sessions: Sessions | undefined;
}

export interface SlotChange {
  readonly slot: number;
  /** This instance's run id. */
  readonly self: string;
  readonly seat: SlotAssignment;
  /** The import for this slot under the new term, or under the epoch in which this instance became a member. */
  readonly imported: Imported | undefined;
  /** The id for a new period of ownership, if one begins. */
  readonly stint: number;
  readonly servesFrom: ServesFrom;
}

/**
 * The earliest times at which an instance may serve a slot: after a handoff, after a takeover, or without any sessions.
 */
export interface ServesFrom {
  readonly imported: number;
  readonly takenOver: (from: Member) => number;
  readonly empty: (slot: number) => number;
}

export interface SlotUpdate {
  readonly hold: SlotState | undefined;
  /** The tickets of writes that are now acknowledged. */
  readonly settled: readonly number[];
  /** The tickets of writes whose outcome this instance will never learn. */
  readonly lost: readonly number[];
}

export function applySlotChange(held: SlotState | undefined, change: SlotChange): SlotUpdate {
  const { slot, self, seat } = change;
  const { owner } = seat;
  const since = memberSince(seat, self);
  if (owner === undefined || since === undefined)
    return { hold: undefined, settled: NO_TICKETS, lost: ticketsOf(held) };
  const kept = held?.since === since ? held : undefined;
  const dropped = kept === undefined ? ticketsOf(held) : NO_TICKETS;
  const hold = kept ?? newSlotState(slot, owner);
  hold.since = since;
  const { settled, lost } =
    owner.incarnation === self ? own(hold, owner, change) : second(hold, owner, change);
  return { hold, settled, lost: dropped.length === 0 ? lost : [...dropped, ...lost] };
}

function ticketsOf(hold: SlotState | undefined): readonly number[] {
  return hold === undefined ? NO_TICKETS : takeTickets(hold);
}

type Tickets = Omit<SlotUpdate, 'hold'>;

const NOBODY_WAITED: Tickets = { settled: NO_TICKETS, lost: NO_TICKETS };

function own(hold: SlotState, owner: Member, change: SlotChange): Tickets {
  const { seat } = change;
  const goesOn = hold.role === 'owner';
  if (!goesOn) beginToOwn(hold, change);
  const { exported } = hold;
  hold.isCopied = exported?.epoch === seat.term && exported.to === seat.second?.incarnation;
  if (hold.isCopied) hold.isProven = true;
  hold.term = seat.term;
  hold.owner = owner;
  hold.second = seat.second;
  if (seat.second !== undefined) {
    if (hold.pending !== undefined) for (const pending of hold.pending.values()) unsend(pending);
    return NOBODY_WAITED;
  }
  hold.isProven = true;
  return { settled: takeTickets(hold), lost: NO_TICKETS };
}

function beginToOwn(hold: SlotState, { imported, servesFrom, stint }: SlotChange): void {
  const takesOver = hold.isCurrent;
  hold.role = 'owner';
  hold.stint = stint;
  hold.running = 0;
  hold.frozenFor = 0;
  hold.exported = undefined;
  hold.staging = undefined;
  hold.isCurrent = true;
  if (imported !== undefined) {
    hold.sessions = imported.sessions;
    hold.isProven = true;
    hold.servesFrom = servesFrom.imported;
  } else if (takesOver) {
    hold.isProven = false;
    hold.servesFrom = servesFrom.takenOver(hold.owner);
  } else {
    hold.sessions = undefined;
    hold.isProven = true;
    hold.servesFrom = servesFrom.empty(hold.slot);
  }
}

function second(hold: SlotState, owner: Member, { seat, imported }: SlotChange): Tickets {
  const lost = takeTickets(hold);
  hold.role = 'second';
  hold.term = seat.term;
  hold.owner = owner;
  hold.second = seat.second;
  hold.frozenFor = 0;
  hold.exported = undefined;
  hold.staging = undefined;
  hold.isCopied = imported !== undefined;
  if (imported !== undefined) {
    hold.sessions = imported.sessions;
    hold.isCurrent = true;
  }
  return { settled: NO_TICKETS, lost };
}
