/**
 * The backup owner's side of replication. It accepts an entry only if its table names the sender as the slot's owner
 * under the entry's term. It accepts a copy only if it is the sender's newest, so late messages change nothing. Every
 * response grants the sender a serving lease.
 */
import { arrived, type SlotState, type Sessions } from './slot-state.ts';
import type { ReplicationMessage, ReplicationResponse, ReplicationEntry } from '../messages.ts';
import type { Tally } from './tally.ts';
import { PROMISE_MS } from '../timing.ts';

export class IncomingCopies {
  readonly #stateOf: (slot: number) => SlotState | undefined;
  readonly #known: { readonly term: (slot: number) => number; readonly tally: Tally };
  /** The last sequence number from each owner. */
  readonly #sequences = new Map<string, number>();
  /** For each owner, the time until which this instance has promised not to take over, in ms. */
  readonly #promises = new Map<string, number>();

  /** @param known `term` returns a slot's term in the newest table */
  constructor(
    stateOf: (slot: number) => SlotState | undefined,
    known: { readonly term: (slot: number) => number; readonly tally: Tally },
  ) {
    this.#stateOf = stateOf;
    this.#known = known;
  }

  /** Returns the time, in ms, until which this instance may not serve the slots of `owner`. */
  promisedUntil(owner: string): number {
    return this.#promises.get(owner) ?? -Infinity;
  }

  /** Forgets the senders that the table no longer names, because none of their entries can be accepted. */
  forgetAllBut(members: ReadonlySet<string>): void {
    for (const from of this.#sequences.keys()) if (!members.has(from)) this.#sequences.delete(from);
    for (const owner of this.#promises.keys()) if (!members.has(owner)) this.#promises.delete(owner);
  }

  /** Applies the acceptable entries. Returns undefined if a newer copy from the same owner has already arrived. */
  take(copy: ReplicationMessage, epoch: number, now: number): ReplicationResponse | undefined {
    if (copy.sequence <= (this.#sequences.get(copy.from) ?? 0)) return undefined;
    this.#sequences.set(copy.from, copy.sequence);
    const refused = new Map<number, number>();
    for (const entry of copy.entries) {
      for (const slot of slotsOf(entry)) {
        if (!this.#keep(copy.from, slot, { entry, now })) refused.set(slot, this.#known.term(slot));
      }
    }
    this.#promises.set(copy.from, now + PROMISE_MS);
    return { epoch, refused };
  }

  #keep(from: string, slot: number, { entry, now }: { entry: ReplicationEntry; now: number }): boolean {
    const state = this.#stateOf(slot);
    if (state?.role !== 'second' || state.owner.incarnation !== from || state.term !== entry.term)
      return false;
    switch (entry.type) {
      case 'whole':
        state.staging = new Map();
        return true;
      case 'complete':
        return complete(state, this.#known.tally);
      case 'session':
        return change(state, (sessions) => sessions.set(entry.session.key, arrived(entry.session, now)));
      case 'deleted':
        return change(state, (sessions) => sessions.delete(entry.key));
    }
  }
}

/** The old sessions are kept until the full copy is complete, because they have every write acknowledged so far. */
function complete(state: SlotState, tally: Tally): boolean {
  if (state.staging === undefined) return false;
  state.sessions = state.staging.size === 0 ? undefined : state.staging;
  state.staging = undefined;
  state.isCopied = true;
  tally.setCurrent(state);
  return true;
}

function change(state: SlotState, apply: (sessions: Sessions) => void): boolean {
  if (state.staging === undefined && !state.isCopied) return false;
  if (state.staging === undefined) {
    state.sessions ??= new Map();
    apply(state.sessions);
  } else {
    apply(state.staging);
  }
  return true;
}

function slotsOf(entry: ReplicationEntry): readonly number[] {
  if (entry.type === 'session') return [entry.session.slot];
  return entry.type === 'deleted' ? [entry.slot] : entry.slots;
}
