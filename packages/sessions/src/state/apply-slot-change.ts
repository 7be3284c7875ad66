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
import { memberSince, type Member, type SlotAssignment } from '../protocol/handoff-table.ts';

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
  readonly ownership: number;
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
  readonly state: SlotState | undefined;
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
    return { state: undefined, settled: NO_TICKETS, lost: ticketsOf(held) };
  const kept = held?.since === since ? held : undefined;
  const dropped = kept === undefined ? ticketsOf(held) : NO_TICKETS;
  const state = kept ?? newSlotState(slot, owner);
  state.since = since;
  const { settled, lost } =
    owner.incarnation === self ? own(state, owner, change) : second(state, owner, change);
  return { state, settled, lost: dropped.length === 0 ? lost : [...dropped, ...lost] };
}

function ticketsOf(state: SlotState | undefined): readonly number[] {
  return state === undefined ? NO_TICKETS : takeTickets(state);
}

type Tickets = Omit<SlotUpdate, 'state'>;

const NOBODY_WAITED: Tickets = { settled: NO_TICKETS, lost: NO_TICKETS };

function own(state: SlotState, owner: Member, change: SlotChange): Tickets {
  const { seat } = change;
  const goesOn = state.role === 'owner';
  if (!goesOn) beginToOwn(state, change);
  const { exported } = state;
  state.isCopied = exported?.epoch === seat.term && exported.to === seat.second?.incarnation;
  if (state.isCopied) state.isProven = true;
  state.term = seat.term;
  state.owner = owner;
  state.second = seat.second;
  if (seat.second !== undefined) {
    if (state.pending !== undefined) for (const pending of state.pending.values()) unsend(pending);
    return NOBODY_WAITED;
  }
  state.isProven = true;
  return { settled: takeTickets(state), lost: NO_TICKETS };
}

function beginToOwn(state: SlotState, { imported, servesFrom, ownership }: SlotChange): void {
  const takesOver = state.isCurrent;
  state.role = 'owner';
  state.ownership = ownership;
  state.running = 0;
  state.preCopy = undefined;
  state.frozenFor = 0;
  state.exported = undefined;
  state.staging = undefined;
  state.isCurrent = true;
  if (imported !== undefined) {
    state.sessions = imported.sessions;
    state.isProven = true;
    state.servesFrom = servesFrom.imported;
  } else if (takesOver) {
    state.isProven = false;
    state.servesFrom = servesFrom.takenOver(state.owner);
  } else {
    state.sessions = undefined;
    state.isProven = true;
    state.servesFrom = servesFrom.empty(state.slot);
  }
}

function second(state: SlotState, owner: Member, { seat, imported }: SlotChange): Tickets {
  const lost = takeTickets(state);
  state.role = 'second';
  state.term = seat.term;
  state.owner = owner;
  state.second = seat.second;
  state.frozenFor = 0;
  state.exported = undefined;
  state.staging = undefined;
  state.isCopied = imported !== undefined;
  if (imported !== undefined) {
    state.sessions = imported.sessions;
    state.isCurrent = true;
  }
  return { settled: NO_TICKETS, lost };
}
