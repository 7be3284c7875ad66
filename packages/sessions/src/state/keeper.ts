/**
 * The state machine of docs/internals/session-handoff-protocol.md for one instance, without network, timers or clock. Times are arguments,
 * in ms on a monotonic clock. Callers that have to wait ask again after each event, and get resolved write tickets from
 * `takeResolvedTickets`.
 */
import { assignmentOf, NOBODY, type HandoffTable, type Member } from '../protocol/handoff-table.ts';
import { SLOTS } from '../protocol/slot.ts';
import type { ReplicationMessage, ReplicationResponse, SessionImport } from '../messages.ts';
import { PROMISE_MS } from '../timing.ts';
import type { Admission, MayRespond, ResolvedTickets, RunningRequest, SessionWrite } from './admission.ts';
import { applySlotChange, type ServesFrom } from './apply-slot-change.ts';
import { Handoffs, type ExportOptions, type PreCopyOptions, type Recipient } from './handoffs.ts';
import { IncomingCopies } from './incoming-copies.ts';
import { OutgoingCopies, type CopyOutcome } from './outgoing-copies.ts';
import { OwnedSessions } from './owned-sessions.ts';
import type { SlotState, StoredSession } from './slot-state.ts';
import { Tally, type KeeperState } from './tally.ts';

/** A term that no real slot has, so that the first table changes every slot. */
const NO_TERMS = new Uint32Array(SLOTS).fill(0xffff_ffff);

export interface KeeperOptions {
  readonly id: string;
  /** The run id of this process. */
  readonly incarnation: string;
  /** How long an unused session lives, in ms. */
  readonly idleMs: number;
}

export class SessionKeeper {
  readonly #self: KeeperOptions;
  #table: HandoffTable | undefined;
  /** The state of each slot of which this instance is a member. */
  // oxlint-disable-next-line no-new-array -- a hundred times as fast as Array.from, with so many
  readonly #slots = new Array<SlotState | undefined>(SLOTS).fill(undefined);
  readonly #handoffs: Handoffs;
  readonly #outgoing: OutgoingCopies;
  readonly #incoming: IncomingCopies;
  readonly #sessions: OwnedSessions;
  readonly #tally = new Tally();
  #settled: number[] = [];
  #lost: number[] = [];
  #ownerships = 0;
  /** The slot that was last swept for idle sessions. */
  #swept = 0;

  constructor(options: KeeperOptions) {
    this.#self = options;
    const stateOf = (slot: number): SlotState | undefined => this.#slots[slot];
    this.#handoffs = new Handoffs(options.incarnation, (slot) => this.#owned(slot));
    const tally = this.#tally;
    const outgoing = new OutgoingCopies(options.incarnation, stateOf, tally);
    this.#outgoing = outgoing;
    this.#sessions = new OwnedSessions({ idleMs: options.idleMs, outgoing, tally });
    this.#incoming = new IncomingCopies(stateOf, {
      term: (slot) => this.#table?.terms[slot] ?? 0,
      tally,
    });
  }

  /** The newest table's epoch, or 0 before the first. */
  get epoch(): number {
    return this.#table?.epoch ?? 0;
  }

  get table(): HandoffTable | undefined {
    return this.#table;
  }

  takeResolvedTickets(): ResolvedTickets {
    const resolved = { settled: this.#settled, lost: this.#lost };
    this.#settled = [];
    this.#lost = [];
    return resolved;
  }

  /** Applies a table. Returns false if a newer one is known. */
  tell(table: HandoffTable, now: number): boolean {
    if (table.epoch <= this.epoch) return table.epoch === this.epoch;
    const before = this.#table;
    this.#table = table;
    this.#outgoing.keep(backupOwnersOf(table, this.#self.incarnation));
    const servesFrom: ServesFrom = {
      imported: now,
      takenOver: (from) => this.#takesOverAt(from, now),
      empty: (slot) => (isUnowned(slot, before, table) ? now : now + PROMISE_MS),
    };
    this.#followAll(changedSlots(before?.terms ?? NO_TERMS, table.terms), table, servesFrom);
    for (const peer of this.peers()) this.#outgoing.caughtUp(peer);
    this.#handoffs.decided(table.epoch);
    this.#incoming.forgetAllBut(new Set(table.members.map(({ incarnation }) => incarnation)));
    return true;
  }

  /** Decides what to do with a request for this slot. */
  admit(slot: number, now: number): Admission {
    if (this.#table === undefined) return { to: 'wait' };
    const state = this.#slots[slot];
    if (state?.role !== 'owner') {
      const { owner } = assignmentOf(this.#table, slot);
      // An owner with this instance's id is an earlier run of it.
      return owner === undefined || owner.id === this.#self.id ? { to: 'nobody' } : { to: 'forward', owner };
    }
    return { to: state.frozenFor === 0 && this.#mayServe(state, now) ? 'run' : 'wait' };
  }

  /** Counts an admitted request as running. */
  begin(slot: number): RunningRequest {
    const state = this.#owned(slot);
    if (state === undefined) return { slot, ownership: 0 };
    state.running += 1;
    return { slot, ownership: state.ownership };
  }

  end({ slot, ownership }: RunningRequest): void {
    const state = this.#owned(slot);
    if (state?.ownership === ownership) state.running -= 1;
  }

  /**
   * Whether a request's response may be sent. It may wait for the lease only if no other instance has owned the slot
   * since.
   */
  mayAnswer({ slot, ownership }: RunningRequest, now: number): MayRespond {
    const state = this.#owned(slot);
    if (state?.ownership !== ownership) return 'no';
    return this.#mayServe(state, now) ? 'yes' : 'wait';
  }

  /** Whether this slot's sessions may be read and written here now. */
  access(slot: number, now: number): 'open' | 'wait' | 'elsewhere' {
    if (this.#table === undefined) return 'wait';
    const state = this.#owned(slot);
    if (state === undefined) return 'elsewhere';
    return state.exported === undefined && this.#mayServe(state, now) ? 'open' : 'wait';
  }

  /** Returns a session, including unacknowledged changes. `access` must have returned `open`. */
  read(slot: number, key: string, now: number): Readonly<StoredSession> | undefined {
    const state = this.#owned(slot);
    return state && this.#sessions.read(state, key, now);
  }

  /**
   * Registers `ticket` to be resolved when the session's writes are acknowledged. Returns false if they already are.
   */
  await(slot: number, key: string, ticket: number): boolean {
    const state = this.#owned(slot);
    return state !== undefined && this.#sessions.await(state, key, ticket);
  }

  /**
   * Changes or deletes a session immediately. `access` must have returned `open`. Returns false if the write is already
   * acknowledged, in which case its ticket is never resolved.
   */
  write(slot: number, key: string, change: SessionWrite): boolean {
    const state = this.#owned(slot);
    if (state === undefined) throw new Error(`slot ${slot} is not owned`);
    return this.#sessions.write(state, key, change);
  }

  /** Expires the idle sessions of the next `slots` slots, continuing where the last call stopped. */
  sweep(slots: number, now: number): void {
    const { length } = this.#table?.owners ?? [];
    for (let n = 0; n < slots; n += 1) {
      this.#swept = this.#swept + 1 < length ? this.#swept + 1 : 0;
      this.#endIdle(this.#slots[this.#swept], now);
    }
  }

  // Replication

  /** Returns the run ids of this instance's backup owners. */
  peers(): string[] {
    return this.#outgoing.peers();
  }

  nextCopyAt(to: string, now: number): number {
    return this.#outgoing.nextAt(to, now);
  }

  nextCopy(to: string, now: number): ReplicationMessage | undefined {
    return this.#outgoing.next(to, this.epoch, now);
  }

  copyAnswered(
    from: string,
    sequence: number,
    { answer, now }: { readonly answer: ReplicationResponse | undefined; readonly now: number },
  ): CopyOutcome['gap'] {
    const { settled, gap } = this.#outgoing.answered(from, sequence, { answer, epoch: this.epoch, now });
    this.#settled.push(...settled);
    return gap;
  }

  /** Records that a lagging backup owner has received this instance's table. */
  caughtUp(to: string): void {
    this.#outgoing.caughtUp(to);
  }

  takeCopy(copy: ReplicationMessage, now: number): ReplicationResponse | undefined {
    return this.#incoming.take(copy, this.epoch, now);
  }

  // Handoff

  /** Returns the sessions of slots that are about to be frozen, so that only those used meanwhile are exported then. */
  preCopy(epoch: number, slots: readonly number[], options: PreCopyOptions): SessionImport {
    return this.#handoffs.preCopy(epoch, slots, options);
  }

  /** Returns false if the pre-copy's table or a later one is already known. */
  takePreCopy(sessions: SessionImport, now: number): boolean {
    if (sessions.epoch <= this.epoch) return false;
    this.#handoffs.takePreCopy(sessions, now);
    return true;
  }

  /**
   * Freezes those of `slots` that can be handed off for table `epoch`. Returns undefined if that table is already
   * known.
   */
  freeze(epoch: number, slots: readonly number[], now: number): number[] | undefined {
    return epoch <= this.epoch ? undefined : this.#handoffs.freeze(epoch, slots, now);
  }

  /** Whether a frozen slot can be exported. A new owner needs all requests finished and all writes acknowledged. */
  isReady(slot: number, recipient: Recipient): boolean {
    return this.#handoffs.isReady(slot, recipient);
  }

  /** Thaws those of `slots` that have not been exported. */
  leaveOut(epoch: number, slots: readonly number[]): void {
    this.#handoffs.leaveOut(epoch, slots);
  }

  /**
   * Returns the sessions of the slots that are ready. From now on, only a table with at least this epoch thaws them.
   */
  export(epoch: number, slots: readonly number[], options: ExportOptions): SessionImport {
    const ready = slots.filter((slot) => this.isReady(slot, options.recipient));
    return this.#handoffs.export(epoch, ready, options);
  }

  /**
   * Stores sessions that a coming table may assign to this instance. Returns false if that table or a later one is
   * already known, or if its pre-copy is missing.
   */
  import(sessions: SessionImport, now: number): boolean {
    return sessions.epoch > this.epoch && this.#handoffs.import(sessions, now);
  }

  /** Counts the owned sessions whose format is newer than `formatVersion`. */
  countNewer(formatVersion: number): number {
    return this.#tally.newer(formatVersion);
  }

  /** Returns a read-only view of a slot's state. */
  held(slot: number): Readonly<SlotState> | undefined {
    return this.#slots[slot];
  }

  /** Returns an owned session's format version, without counting that as a use. */
  formatOf(slot: number, key: string): number | undefined {
    return this.#owned(slot)?.sessions?.get(key)?.formatVersion;
  }

  state(): KeeperState {
    const pending = this.#outgoing.pending();
    return this.#tally.state({ epoch: this.epoch, pending, ...this.#handoffs.frozen() });
  }

  #owned(slot: number): SlotState | undefined {
    const state = this.#slots[slot];
    return state?.role === 'owner' ? state : undefined;
  }

  #mayServe(state: SlotState, now: number): boolean {
    return now >= state.servesFrom && this.#outgoing.hasLease(state, now);
  }

  /** Only the owner expires sessions, and not while another instance might already be serving them. */
  #endIdle(state: SlotState | undefined, now: number): void {
    if (state?.role !== 'owner' || state.frozenFor > 0 || !this.#mayServe(state, now)) return;
    this.#sessions.endIdle(state, now);
  }

  #followAll(slots: readonly number[], table: HandoffTable, servesFrom: ServesFrom): void {
    const { owners, seconds, members } = table;
    const self = members.findIndex(({ incarnation }) => incarnation === this.#self.incarnation);
    for (const slot of slots)
      if (owners[slot] === self || seconds[slot] === self || this.#slots[slot] !== undefined)
        this.#follow(slot, table, servesFrom);
  }

  #follow(slot: number, table: HandoffTable, servesFrom: ServesFrom): void {
    const seat = assignmentOf(table, slot);
    const held = this.#slots[slot];
    this.#tally.count(held, -1);
    this.#ownerships += 1;
    const { state, settled, lost } = applySlotChange(held, {
      slot,
      self: this.#self.incarnation,
      seat,
      imported: this.#handoffs.importedFor(slot, seat),
      ownership: this.#ownerships,
      servesFrom,
    });
    for (const ticket of settled) this.#settled.push(ticket);
    for (const ticket of lost) this.#lost.push(ticket);
    this.#tally.count(state, 1);
    this.#slots[slot] = state;
    if (state?.role === 'owner') this.#outgoing.follow(state);
  }

  #takesOverAt({ incarnation }: Member, now: number): number {
    if (this.#table?.gone.has(incarnation) === true) return now;
    return Math.max(now, this.#incoming.promisedUntil(incarnation));
  }
}

/**
 * Returns the run ids of the backup owners of this owner's slots. Each loop over all slots is a function of its own,
 * for the reason given at `writeSlots`.
 */
function backupOwnersOf(table: HandoffTable, owner: string): Set<string> {
  const self = table.members.findIndex(({ incarnation }) => incarnation === owner);
  if (self === -1) return new Set();
  const isSecond = new Uint8Array(NOBODY + 1);
  markSeconds(isSecond, table, self);
  const found = table.members.filter((_, place) => isSecond[place] === 1);
  return new Set(found.map(({ incarnation }) => incarnation));
}

function markSeconds(isSecond: Uint8Array, { owners, seconds }: HandoffTable, owner: number): void {
  for (let slot = 0; slot < owners.length; slot += 1)
    if (owners[slot] === owner) isSecond[seconds[slot] ?? 0] = 1;
}

/** Returns the slots whose term differs. Every change to a slot changes its term. */
function changedSlots(before: Uint32Array, after: Uint32Array): number[] {
  const found: number[] = [];
  for (let at = 0; at < after.length; at += 1) if (before[at] !== after[at]) found.push(at);
  return found;
}

/** Whether the slot certainly had no living owner before this table. */
function isUnowned(slot: number, before: HandoffTable | undefined, table: HandoffTable): boolean {
  if (table.epoch === 1) return true;
  if (before?.epoch !== table.epoch - 1) return false;
  const { owner } = assignmentOf(before, slot);
  return owner === undefined || table.gone.has(owner.incarnation);
}
