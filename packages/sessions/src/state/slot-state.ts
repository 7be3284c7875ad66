/**
 * The state that a member (owner or backup owner) has for one slot. It is current if it has every acknowledged write. A
 * write needs all members, so current state stays current while the instance is a member without a break.
 */
import type { Member } from '../protocol/handoff-table.ts';
import type { CarriedSession } from '../messages.ts';

export interface StoredSession {
  /** The value as JSON text. */
  readonly text: string;
  readonly formatVersion: number;
  /** The last use, in ms on the instance's clock. */
  used: number;
  /** The last use that was replicated to the backup owner. */
  replicatedUse: number;
}

export type Sessions = Map<string, StoredSession>;

/** A session change that the backup owner does not have yet, with the tickets of the callers waiting for it. */
export interface PendingChange {
  /** Whether the session has changed since it was last sent. */
  isDirty: boolean;
  /** The tickets that wait for the next copy. */
  tickets: number[];
  /** The tickets that wait for the response to the copy in flight. */
  sent: number[];
}

export interface SlotState {
  readonly slot: number;
  role: 'owner' | 'second';
  /** The id of the current period of ownership, which changes whenever the instance becomes the owner. */
  ownership: number;
  term: number;
  /** The epoch since which the instance has been a member without a break. */
  since: number;
  owner: Member;
  second: Member | undefined;
  /** Undefined while there are no sessions, as in most slots. */
  sessions: Sessions | undefined;
  isCurrent: boolean;

  /** Whether the backup owner has a full copy under this term. Both members track this. */
  isCopied: boolean;
  /**
   * On the owner: whether everything here is acknowledged or has a ticket in `pending`. After a takeover it may hold
   * writes that no other member has, so reads wait until it has sent a full copy.
   */
  isProven: boolean;
  /** On the owner: the earliest time at which it may serve, in ms on the instance's clock. */
  servesFrom: number;
  /** On the owner: the number of running requests. */
  running: number;
  /** The unreplicated changes by key, or undefined if there are none. */
  pending: Map<string, PendingChange> | undefined;
  /** On the owner: the epoch of the table that will thaw the slot, or 0 if it is not frozen. */
  frozenFor: number;
  /** On the owner: the coming table and the target's run id, once the slot has been exported. */
  exported: { readonly epoch: number; readonly to: string } | undefined;
  /** On the owner: the id of the last pre-copy, until one of the sessions is used or changed. */
  preCopy: string | undefined;

  /** On the backup owner: the full copy that is being received. */
  staging: Sessions | undefined;
}

/** Returns the state of a slot that is not yet owned or replicated. */
export function newSlotState(slot: number, owner: Member): SlotState {
  return {
    slot,
    role: 'second',
    ownership: 0,
    term: 0,
    since: 0,
    owner,
    second: undefined,
    sessions: undefined,
    isCurrent: false,
    isCopied: false,
    isProven: false,
    servesFrom: 0,
    running: 0,
    pending: undefined,
    frozenFor: 0,
    exported: undefined,
    preCopy: undefined,
    staging: undefined,
  };
}

/** Marks a session for replication. `ticket` is resolved when the backup owner has it. */
export function markDirty(state: SlotState, key: string, ticket?: number): void {
  state.pending ??= new Map();
  const pending = state.pending.get(key) ?? { isDirty: true, tickets: [], sent: [] };
  pending.isDirty = true;
  if (ticket !== undefined) pending.tickets.push(ticket);
  state.pending.set(key, pending);
}

/** Whether no caller is waiting for this session's replication. Uses and expiries have no ticket. */
export function isSettled(pending: PendingChange | undefined): boolean {
  return pending === undefined || (pending.tickets.length === 0 && pending.sent.length === 0);
}

/** Whether no request is running, and every write is acknowledged. */
export function isQuiescent(state: SlotState): boolean {
  return state.running === 0 && [...(state.pending?.values() ?? [])].every(isSettled);
}

/** A shared empty list, because most slots have no tickets. */
export const NO_TICKETS: readonly number[] = [];

/** Clears a slot's pending changes, and returns their tickets. */
export function takeTickets(state: SlotState): readonly number[] {
  if (state.pending === undefined) return NO_TICKETS;
  const tickets = [...state.pending.values()].flatMap(({ sent, tickets }) => [...sent, ...tickets]);
  state.pending = undefined;
  return tickets;
}

/** Marks a change as unsent, because its delivery failed or is in doubt. */
export function unsend(pending: PendingChange): void {
  pending.isDirty = true;
  pending.tickets = [...pending.sent, ...pending.tickets];
  pending.sent = [];
}

export function carried(
  slot: number,
  [key, session]: readonly [string, StoredSession],
  now: number,
): CarriedSession {
  const { text, formatVersion, used } = session;
  return { slot, key, text, formatVersion, unused: Math.max(0, now - used) };
}

export function arrived({ text, formatVersion, unused }: CarriedSession, now: number): StoredSession {
  return { text, formatVersion, used: now - unused, replicatedUse: now - unused };
}
