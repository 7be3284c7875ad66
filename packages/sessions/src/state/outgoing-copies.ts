/**
 * The owner's side of replication. It tracks what each backup owner still needs, and the serving lease that its
 * responses grant. At most one copy is in flight per backup owner, and later changes go into the next. A response
 * counts for a slot only if the slot's term has not changed since the copy was made.
 */
import { carried, unsend, type SlotState } from './slot-state.ts';
import {
  BACKGROUND_CHARACTERS,
  type ReplicationMessage,
  type ReplicationResponse,
  type ReplicationEntry,
} from '../messages.ts';
import { SlotSet } from './slot-set.ts';
import type { Tally } from './tally.ts';
import { HEARTBEAT_MS, RETRY_MS, LEASE_MS } from '../timing.ts';

/** The approximate size limit of one copy, in characters. */
const COPY_CHARACTERS = 2 * 1024 * 1024;
/** A slot without sessions counts as this many, for the work that it causes. */
const EMPTY_SLOT_CHARACTERS = 32;
/** A session's time of last use is replicated once the backup owner's is older than this fraction of the idle time. */
export const USE_SHARE = 1 / 8;

/** One slot's share of a copy in flight. */
interface Part {
  readonly state: SlotState;
  readonly ownership: number;
  readonly term: number;
  readonly whole: boolean;
  readonly keys: readonly string[];
}

interface CopyInFlight {
  readonly sequence: number;
  /** The owner's epoch when it sent the copy. */
  readonly epoch: number;
  readonly sentAt: number;
  readonly parts: readonly Part[];
}

interface Peer {
  /** The slots with changed sessions, which go first. */
  readonly due: SlotSet;
  /** The slots that only need a full copy under their new term. */
  readonly backlog: SlotSet;
  inFlight: CopyInFlight | undefined;
  /** The highest term of the slots that it has backed up. The owner needs a lease that covers it. */
  term: number;
  lastSentAt: number;
  /** The earliest time for a retry after a failure. */
  notBefore: number;
  /** The serving lease from the last response. It covers terms up to `epoch`, and expires at `until`. */
  lease: { readonly epoch: number; readonly until: number };
}

/** The outcome of a response to a copy. */
export interface CopyOutcome {
  readonly settled: readonly number[];
  /** Whether the peer's table is older or newer than this instance's. */
  readonly gap: 'behind' | 'ahead' | undefined;
}

export class OutgoingCopies {
  readonly #self: string;
  readonly #stateOf: (slot: number) => SlotState | undefined;
  readonly #tally: Tally;
  readonly #peers = new Map<string, Peer>();
  #sequence = 0;

  constructor(self: string, stateOf: (slot: number) => SlotState | undefined, tally: Tally) {
    this.#self = self;
    this.#stateOf = stateOf;
    this.#tally = tally;
  }

  /** Returns the run ids of the backup owners. */
  peers(): string[] {
    return [...this.#peers.keys()];
  }

  /** Sets the backup owners, and forgets any others. */
  keep(seconds: ReadonlySet<string>): void {
    for (const peer of this.#peers.keys()) if (!seconds.has(peer)) this.#peers.delete(peer);
    for (const second of seconds) {
      if (this.#peers.has(second)) continue;
      const lease = { epoch: 0, until: 0 };
      this.#peers.set(second, {
        due: new SlotSet(),
        backlog: new SlotSet(),
        inFlight: undefined,
        term: 0,
        lastSentAt: -Infinity,
        notBefore: -Infinity,
        lease,
      });
    }
  }

  /** Whether the owner has the serving lease for a slot. */
  hasLease(state: SlotState, now: number): boolean {
    if (state.second === undefined) return true;
    const lease = this.#peers.get(state.second.incarnation)?.lease;
    return lease !== undefined && lease.epoch >= state.term && now < lease.until;
  }

  /** Marks a slot as having something to replicate. */
  due(state: SlotState): void {
    const peer = state.second && this.#peers.get(state.second.incarnation);
    peer?.[state.pending === undefined ? 'backlog' : 'due'].add(state.slot);
  }

  /** Returns when the next copy for this backup owner is due, in ms, or Infinity while one is in flight. */
  nextAt(to: string, now: number): number {
    const peer = this.#peers.get(to);
    if (peer === undefined || peer.inFlight !== undefined) return Infinity;
    const isDue = peer.due.size > 0 || (peer.backlog.size > 0 && knowsTerms(peer));
    const interval = knowsTerms(peer) ? HEARTBEAT_MS : RETRY_MS;
    return Math.max(peer.notBefore, now, isDue ? now : peer.lastSentAt + interval);
  }

  /** Counts the sessions with changes that a backup owner does not have. */
  pending(): number {
    const slots = new Set<number>();
    for (const { due, inFlight } of this.#peers.values()) {
      for (const slot of due) slots.add(slot);
      for (const { state } of inFlight?.parts ?? []) slots.add(state.slot);
    }
    let count = 0;
    for (const slot of slots) count += this.#stateOf(slot)?.pending?.size ?? 0;
    return count;
  }

  /** Returns the copy to send now, if one is due. */
  next(to: string, epoch: number, now: number): ReplicationMessage | undefined {
    const peer = this.#peers.get(to);
    if (peer === undefined || this.nextAt(to, now) > now) return undefined;
    const parts = [
      ...this.#take(to, peer, 'due'),
      ...(knowsTerms(peer) ? this.#take(to, peer, 'backlog') : []),
    ];
    this.#sequence += 1;
    const sequence = this.#sequence;
    peer.inFlight = { sequence, epoch, sentAt: now, parts };
    peer.lastSentAt = now;
    return { from: this.#self, sequence, epoch, entries: entriesOf(parts, now) };
  }

  #take(to: string, peer: Peer, queue: 'due' | 'backlog'): Part[] {
    const parts: Part[] = [];
    let room = queue === 'due' ? COPY_CHARACTERS : BACKGROUND_CHARACTERS;
    for (const slot of peer[queue]) {
      if (room < 0) break;
      peer.due.delete(slot);
      peer.backlog.delete(slot);
      const state = this.#stateOf(slot);
      if (state?.role !== 'owner' || state.second?.incarnation !== to) continue;
      const part = takePart(state);
      parts.push(part);
      room -= size(part);
    }
    return parts;
  }

  /** Records that an owned slot has a new term. */
  follow(state: SlotState): void {
    const peer = state.second && this.#peers.get(state.second.incarnation);
    if (peer !== undefined) peer.term = Math.max(peer.term, state.term);
    if (!state.isCopied || state.pending !== undefined) this.due(state);
  }

  /**
   * Allows a copy at once, because the owner or this backup owner now has a table that it lacked. An empty copy is due
   * if the lease is older than some slot's term, since that slot's users would otherwise wait for the next heartbeat.
   */
  caughtUp(to: string): void {
    const peer = this.#peers.get(to);
    if (peer === undefined) return;
    peer.notBefore = -Infinity;
    if (!knowsTerms(peer)) peer.lastSentAt = -Infinity;
  }

  /** Handles the response to a copy, or its failure if `answer` is undefined. */
  answered(from: string, sequence: number, known: ReceivedResponse): CopyOutcome {
    const peer = this.#peers.get(from);
    const inFlight = peer?.inFlight;
    if (peer === undefined || inFlight?.sequence !== sequence) return { settled: [], gap: undefined };
    peer.inFlight = undefined;
    const { answer, epoch, now } = known;
    if (answer === undefined) {
      peer.notBefore = now + RETRY_MS;
      for (const part of inFlight.parts) this.#again(part);
      return { settled: [], gap: undefined };
    }
    // A peer with a newer table grants no lease, because its promise may cover other slots than this owner assumes.
    if (answer.epoch <= epoch) peer.lease = { epoch: answer.epoch, until: inFlight.sentAt + LEASE_MS };
    // The pause delays every write to this peer, and is pointless if a newer table has arrived since the copy was made.
    if (answer.refused.size > 0 && inFlight.epoch === epoch) peer.notBefore = now + RETRY_MS;
    const settled = inFlight.parts.flatMap((part) => this.#settle(part, answer));
    return { settled, gap: gapBetween(epoch, answer.epoch) };
  }

  #settle(part: Part, { refused }: ReplicationResponse): number[] {
    const { state } = part;
    const known = refused.get(state.slot);
    if (known !== undefined) {
      if (known === part.term && this.#isAsSent(part)) this.#tally.setCopied(state, false);
      this.#again(part);
      return [];
    }
    if (!this.#isAsSent(part)) return [];
    if (part.whole) {
      this.#tally.setCopied(state, true);
      state.isProven = true;
    }
    const tickets = part.keys.flatMap((key) => settleKey(state, key));
    if (state.pending !== undefined) this.due(state);
    return tickets;
  }

  #again(part: Part): void {
    if (!this.#isAsSent(part)) return;
    for (const key of part.keys) {
      const pending = part.state.pending?.get(key);
      if (pending !== undefined) unsend(pending);
    }
    this.due(part.state);
  }

  /**
   * Whether the slot is in the same ownership and term as when it was sent. It may have been lost, and even regained.
   */
  #isAsSent({ state, ownership, term }: Part): boolean {
    return (
      this.#stateOf(state.slot) === state &&
      state.role === 'owner' &&
      state.ownership === ownership &&
      state.term === term
    );
  }
}

/** A response to a copy, with the owner's epoch and the time of its arrival. */
export interface ReceivedResponse {
  readonly answer: ReplicationResponse | undefined;
  readonly epoch: number;
  readonly now: number;
}

/** The backlog waits until the backup owner has responded under the newest terms: it might refuse it, and users wait for that response. */
function knowsTerms({ lease, term }: Peer): boolean {
  return lease.epoch >= term;
}

function gapBetween(own: number, theirs: number): CopyOutcome['gap'] {
  if (theirs === own) return undefined;
  return theirs < own ? 'behind' : 'ahead';
}

/** A shared empty list, because most slots in a full copy have no pending keys. */
const NO_KEYS: readonly string[] = [];

function takePart(state: SlotState): Part {
  const { ownership, term, pending: all } = state;
  const part = { state, ownership, term, whole: !state.isCopied };
  if (all === undefined) return { ...part, keys: NO_KEYS };
  const keys: string[] = [];
  for (const [key, pending] of all) {
    if (!pending.isDirty) continue;
    pending.isDirty = false;
    pending.sent.push(...pending.tickets);
    pending.tickets = [];
    keys.push(key);
  }
  return { ...part, keys };
}

function settleKey(state: SlotState, key: string): number[] {
  const pending = state.pending?.get(key);
  if (pending === undefined) return [];
  const { sent } = pending;
  pending.sent = [];
  if (!pending.isDirty && pending.tickets.length === 0) state.pending?.delete(key);
  if (state.pending?.size === 0) state.pending = undefined;
  return sent;
}

function size({ state, whole, keys }: Part): number {
  if (state.sessions === undefined) return EMPTY_SLOT_CHARACTERS + keys.length * 100;
  const copied = whole ? [...(state.sessions?.keys() ?? [])] : keys;
  return copied.reduce(
    (sum, key) => sum + key.length + (state.sessions?.get(key)?.text.length ?? 0) + 100,
    0,
  );
}

/** Builds a copy's entries. Full copies come first, grouped by term. */
function entriesOf(parts: readonly Part[], now: number): ReplicationEntry[] {
  const entries: ReplicationEntry[] = [];
  const wholes = Map.groupBy(
    parts.filter(({ whole }) => whole),
    ({ term }) => term,
  );
  for (const [term, group] of wholes) {
    const slots = group.map(({ state }) => state.slot);
    entries.push({ type: 'whole', term, slots });
    for (const { state } of group) {
      for (const key of state.sessions?.keys() ?? []) entries.push(entryOf(state, key, now));
    }
    entries.push({ type: 'complete', term, slots });
  }
  for (const { state, whole, keys } of parts) {
    if (!whole) for (const key of keys) entries.push(entryOf(state, key, now));
  }
  return entries;
}

function entryOf(state: SlotState, key: string, now: number): ReplicationEntry {
  const { slot, term } = state;
  const session = state.sessions?.get(key);
  if (session === undefined) return { type: 'deleted', term, slot, key };
  session.replicatedUse = session.used;
  return { type: 'session', term, session: carried(slot, [key, session], now) };
}

/** Whether a session's use is due for replication. The backup owner does not need every one. */
export function shouldReplicateUse(
  session: { readonly replicatedUse: number },
  idleMs: number,
  now: number,
): boolean {
  return now - session.replicatedUse > idleMs * USE_SHARE;
}
