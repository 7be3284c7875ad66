/**
 * Runs the keeper's decisions with a real clock, timers and network. One timer drives everything, and waiters are
 * rechecked after every event.
 */
import { randomUUID } from 'node:crypto';
import { setImmediate } from 'node:timers';
import { setTimeout as delay } from 'node:timers/promises';
import { NOBODY, type HandoffTable, type Member } from './protocol/handoff-table.ts';
import { SLOTS } from './protocol/slot.ts';
import { applyChanges, isChanges } from './protocol/table-changes.ts';
import { TableEncodings } from './protocol/table-encodings.ts';
import { decodeHandoffTable } from './protocol/table-form.ts';
import { AwakeTime } from './awake-time.ts';
import { parse } from './http/body.ts';
import type { PeerAddress, PeerClient } from './http/peer-client.ts';
import { BACKGROUND_CHARACTERS, type SessionImport } from './messages.ts';
import type { Recipient } from './state/handoffs.ts';
import { SessionKeeper } from './state/keeper.ts';
import { Tickets } from './tickets.ts';
import { RETRY_MS } from './timing.ts';
import { WaitingRoom } from './waiting-room.ts';

const TICK_MS = 50;
/** The number of ticks over which all slots are swept for idle sessions. */
const SWEEP_TICKS = 200;
/** The approximate size limit of one import, in characters. A single slot may exceed it. */
const IMPORT_CHARACTERS = 4 * 1024 * 1024;
/** A pre-copy is given up after this many ms, so that the rest of the handoff fits into the controller's timeout. */
const PRE_COPY_MS = 2_000;
/** The slot number for a wait that is not tied to a slot. */
const NO_SLOT = -1;

export interface InstanceOptions {
  readonly id: string;
  readonly idleMs: number;
  /** Unset for a standalone instance. */
  readonly peers?: PeerClient;
}

export interface SlotHandoffRequest {
  readonly epoch: number;
  readonly slots: readonly number[];
  readonly to: PeerAddress;
  readonly as: Recipient['as'];
}

export interface HandoffResult {
  readonly epoch: number;
  /** The slots that the target has imported. */
  readonly slots: readonly number[];
  readonly sessions: number;
}

/** Tracks WebSockets and event streams. A handoff closes them instead of waiting, and their clients reconnect. */
class OpenStreams {
  readonly #bySlot = new Map<number, Set<() => void>>();

  /** Registers a stream, whose `close` is called at most once. Call the returned function if it ends by itself. */
  add(slot: number, close: () => void): () => void {
    const streams = this.#bySlot.get(slot) ?? new Set();
    streams.add(close);
    this.#bySlot.set(slot, streams);
    return () => {
      streams.delete(close);
      if (streams.size === 0 && this.#bySlot.get(slot) === streams) this.#bySlot.delete(slot);
    };
  }

  close(slots: readonly number[]): void {
    for (const slot of slots) {
      const streams = this.#bySlot.get(slot);
      this.#bySlot.delete(slot);
      for (const close of streams ?? []) close();
    }
  }

  closeWhere(isAway: (slot: number) => boolean): void {
    this.close([...this.#bySlot.keys()].filter(isAway));
  }
}

export class SessionInstance {
  readonly id: string;
  readonly incarnation = randomUUID();
  readonly keeper: SessionKeeper;
  readonly streams = new OpenStreams();
  readonly #awake = new AwakeTime(now);
  readonly waiting = new WaitingRoom(() => this.#awake.now());
  readonly tickets = new Tickets(() => this.#awake.now());
  readonly #peers: PeerClient | undefined;
  readonly #timer: NodeJS.Timeout;
  /** Whether it was told to stop, and is waiting for others to take over its slots. */
  isLeaving = false;
  /** The newest table, encoded for other instances. */
  #encodings: TableEncodings | undefined;
  /**
   * The previous table, whose memory the next delta reuses. A new megabyte for each table would cause a full garbage
   * collection several times a second during a handoff. So no table may be read after an `await`, except the newest.
   */
  #spare: HandoffTable | undefined;
  #isDue = false;

  constructor({ id, idleMs, peers }: InstanceOptions) {
    this.id = id;
    this.#peers = peers;
    this.keeper = new SessionKeeper({ id, incarnation: this.incarnation, idleMs });
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
    this.#timer.unref();
    if (peers === undefined) this.keeper.tell(tableOfOne({ id, incarnation: this.incarnation }), now());
  }

  /** The newest table in its encoded forms, or undefined before the first. */
  get encodings(): TableEncodings | undefined {
    return this.#encodings;
  }

  /**
   * Applies a full or delta table. Returns `older` if a newer one is known, and `unknown` for a delta whose base is
   * not.
   * @throws OperationError if the value is not a table
   */
  take(value: unknown): 'taken' | 'older' | 'unknown' {
    const { table, epoch } = this.keeper;
    if (!isChanges(value)) return this.#receiveTable(decodeHandoffTable(value)) ? 'taken' : 'older';
    if (value.epoch <= epoch) return value.epoch === epoch ? 'taken' : 'older';
    const next = applyChanges(table, value, this.#spare);
    if (next === undefined) return 'unknown';
    this.#receiveTable(next);
    return 'taken';
  }

  /** Returns false if a newer table is known. */
  #receiveTable(table: HandoffTable): boolean {
    const before = this.keeper.table;
    const isTaken = this.keeper.tell(table, now());
    if (this.keeper.table !== before) {
      this.#spare = before;
      this.#encodings = new TableEncodings(table);
      this.streams.closeWhere((slot) => this.keeper.admit(slot, now()).to === 'forward');
      this.look();
    }
    return isTaken;
  }

  /** Rechecks all waiters. It must be called after anything that could unblock one. */
  look(): void {
    this.tickets.take(this.keeper.takeResolvedTickets());
    this.waiting.look();
    this.due();
  }

  /** Schedules replication, so that all writes from this turn of the event loop share one copy. */
  due(): void {
    if (this.#isDue || this.#peers === undefined) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      for (const peer of this.keeper.peers()) this.#copy(peer);
    });
  }

  /** Exports slots for a table that is not yet published. Returns undefined if that table is already known. */
  async handOff({ epoch, slots, to, as }: SlotHandoffRequest): Promise<HandoffResult | undefined> {
    const preCopy = await this.#preCopy({ epoch, slots, to });
    const frozen = this.keeper.freeze(epoch, slots, now());
    if (frozen === undefined) return undefined;
    const recipient = { to: to.incarnation, as };
    if (as === 'owner') this.streams.close(frozen);
    const isReady = (slot: number): boolean => this.keeper.isReady(slot, recipient);
    await this.waiting.until(NO_SLOT, () => (frozen.every(isReady) ? true : undefined));
    const ready = frozen.filter(isReady);
    const exported = this.keeper.export(epoch, ready, { recipient, now: now(), preCopy: preCopy?.preCopy });
    this.keeper.leaveOut(epoch, frozen);
    this.look();
    const sent: SessionImport[] = [];
    for (const part of parts(exported, IMPORT_CHARACTERS)) {
      if (await this.#peers?.import(to, part)) sent.push(part);
    }
    const unchanged = new Set(sent.flatMap((part) => part.unchanged ?? []));
    const earlier = preCopy?.sessions.filter(({ slot }) => unchanged.has(slot)) ?? [];
    return {
      epoch,
      slots: sent.flatMap(({ slots }) => slots),
      sessions: sent.reduce((sum, { sessions }) => sum + sessions.length, earlier.length),
    };
  }

  /** Returns undefined unless the target has confirmed all of it. The import then carries every session. */
  async #preCopy({ epoch, slots, to }: Omit<SlotHandoffRequest, 'as'>): Promise<SessionImport | undefined> {
    const began = now();
    const whole = this.keeper.preCopy(epoch, slots, { id: randomUUID(), now: began });
    for (const part of parts(whole, BACKGROUND_CHARACTERS))
      if (now() - began > PRE_COPY_MS || !(await this.#peers?.preCopy(to, part))) return undefined;
    return whole.slots.length === 0 ? undefined : whole;
  }

  /** Whether the newest table names this instance for any slot. */
  isNamed(): boolean {
    const { owned, second } = this.keeper.state();
    return owned + second > 0;
  }

  /** Whether this instance may have the only copy of some session. */
  hasOnlyCopy(): boolean {
    const { sessions, alone, incomplete, pending } = this.keeper.state();
    return sessions > 0 && alone + incomplete + pending > 0;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#peers?.close();
  }

  #tick(): void {
    this.keeper.sweep(Math.ceil(SLOTS / SWEEP_TICKS), now());
    this.#awake.passed();
    this.tickets.expire();
    this.look();
  }

  #copy(incarnation: string): void {
    const peer = this.#member(incarnation);
    const copy = peer === undefined ? undefined : this.keeper.nextCopy(incarnation, now());
    if (copy === undefined || peer === undefined) return;
    void this.#peers?.copy(peer, copy).then((answer) => {
      const gap = this.keeper.copyAnswered(incarnation, copy.sequence, { answer, now: now() });
      this.look();
      if (gap !== undefined) void this.#closeGap(peer, gap);
    });
  }

  /** Sends this instance's table to a peer that is behind, or fetches the table of one that is ahead. */
  async #closeGap({ url, incarnation }: Member, gap: 'behind' | 'ahead'): Promise<void> {
    if (gap === 'behind') {
      if ((await this.#peers?.sendTable(url, () => this.#encodings)) !== true) return;
      // Retry at once, because users of newly assigned slots are waiting for this peer's response.
      this.keeper.caughtUp(incarnation);
      return this.due();
    }
    // The controller's delta is usually on its way, and a full table blocks both instances for several ms.
    const { epoch } = this.keeper;
    await delay(RETRY_MS, undefined, { ref: false });
    if (this.keeper.epoch > epoch) return;
    const text = await this.#peers?.askTable(url);
    if (text !== undefined) this.take(parse(text));
  }

  #member(incarnation: string): Member | undefined {
    return this.keeper.table?.members.find((member) => member.incarnation === incarnation);
  }
}

/** Returns the monotonic time in ms. */
export function now(): number {
  return performance.now();
}

/** Splits an import into parts that each fit into one request. */
function parts(whole: SessionImport, characters: number): SessionImport[] {
  const found: { slots: number[]; sessions: SessionImport['sessions'][number][] }[] = [];
  const bySlot = Map.groupBy(whole.sessions, ({ slot }) => slot);
  let room = 0;
  for (const slot of whole.slots) {
    const sessions = bySlot.get(slot) ?? [];
    const last = found.at(-1);
    const part = last === undefined || room < 0 ? { slots: [], sessions: [] } : last;
    if (part !== last) {
      found.push(part);
      room = characters;
    }
    part.slots.push(slot);
    part.sessions.push(...sessions);
    for (const { key, text } of sessions) room -= key.length + text.length + 100;
  }
  const unchanged = new Set(whole.unchanged);
  return found.map((part) => ({
    ...whole,
    ...part,
    ...(whole.unchanged && { unchanged: part.slots.filter((slot) => unchanged.has(slot)) }),
  }));
}

/** Returns the table of a standalone instance, which owns every slot. */
function tableOfOne(self: { readonly id: string; readonly incarnation: string }): HandoffTable {
  const ones = new Uint32Array(SLOTS).fill(1);
  return {
    service: self.id,
    epoch: 1,
    members: [{ ...self, url: '', http: '' }],
    gone: new Set(),
    owners: new Uint16Array(SLOTS),
    seconds: new Uint16Array(SLOTS).fill(NOBODY),
    terms: ones,
    ownerSince: ones,
    secondSince: new Uint32Array(SLOTS),
  };
}
