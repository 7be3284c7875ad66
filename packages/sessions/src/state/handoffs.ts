/**
 * Tracks handoffs in progress: slots that are pre-copied, frozen and exported on the old owner, and imported on the target.
 * Only a table decides whether they have moved, so nothing changes until one arrives with at least the handoff's epoch.
 */
import type { CarriedSession, SessionImport } from '../messages.ts';
import type { Imported } from './apply-slot-change.ts';
import {
  arrived,
  carried,
  isQuiescent,
  type SlotState,
  type StoredSession,
  type Sessions,
} from './slot-state.ts';
import { memberSince, type SlotAssignment } from '../protocol/handoff-table.ts';

/** The run id of a handoff's target, and its future role. */
export interface Recipient {
  readonly to: string;
  readonly as: 'owner' | 'second';
}

export interface PreCopyOptions {
  /** It is never used twice. */
  readonly id: string;
  readonly now: number;
}

export interface ExportOptions {
  readonly recipient: Recipient;
  readonly now: number;
  /** The id of a pre-copy that the target has confirmed. */
  readonly preCopy?: string | undefined;
}

export class Handoffs {
  readonly #self: string;
  readonly #owned: (slot: number) => SlotState | undefined;
  readonly #frozen = new Set<number>();
  readonly #imports = new Map<number, Imported>();
  readonly #preCopies = new Map<number, Imported & { readonly id: string | undefined }>();

  /** @param owned returns a slot's state if this instance owns it */
  constructor(self: string, owned: (slot: number) => SlotState | undefined) {
    this.#self = self;
    this.#owned = owned;
  }

  /** Freezes and returns those of `slots` that this instance owns and may serve. */
  freeze(epoch: number, slots: readonly number[], now: number): number[] {
    return slots.filter((slot) => {
      const state = this.#owned(slot);
      if (state === undefined || now < state.servesFrom) return false;
      state.frozenFor = Math.max(state.frozenFor, epoch);
      this.#frozen.add(slot);
      return true;
    });
  }

  /** Returns the frozen slots, and the highest epoch that any of them waits for, or 0. */
  frozen(): { readonly frozen: number[]; readonly frozenFor: number } {
    const frozen = [...this.#frozen];
    const epochs = frozen.map((slot) => this.#owned(slot)?.frozenFor ?? 0);
    return { frozen, frozenFor: epochs.reduce((most, epoch) => Math.max(most, epoch), 0) };
  }

  isReady(slot: number, { to, as }: Recipient): boolean {
    const state = this.#owned(slot);
    if (state === undefined) return false;
    const isSecond = state.second?.incarnation === to;
    if (as === 'second') return !isSecond;
    // A target that is the backup owner may miss the import's table, so its own replica must be complete.
    return isQuiescent(state) && (!isSecond || state.isCopied);
  }

  leaveOut(epoch: number, slots: readonly number[]): void {
    for (const slot of slots) {
      const state = this.#owned(slot);
      if (state?.exported !== undefined || state?.frozenFor !== epoch) continue;
      state.frozenFor = 0;
      this.#frozen.delete(slot);
    }
  }

  /** Returns the sessions of slots that go on serving. A slot without sessions needs no pre-copy. */
  preCopy(epoch: number, slots: readonly number[], { id, now }: PreCopyOptions): SessionImport {
    const states = slots.flatMap((slot) => this.#owned(slot) ?? []).filter(({ sessions }) => sessions?.size);
    for (const state of states) state.preCopy = id;
    return {
      epoch,
      from: this.#self,
      slots: slotsOf(states),
      sessions: sessionsOf(states, now),
      preCopy: id,
    };
  }

  /** A pre-copy lacks later writes, so its sessions are used only after an import has completed it. */
  takePreCopy({ epoch, slots, sessions, preCopy: id }: SessionImport, now: number): void {
    const bySlot = arrivedBySlot(sessions, now);
    for (const slot of slots) this.#preCopies.set(slot, { id, epoch, sessions: bySlot.get(slot) });
  }

  /** @param slots slots that are ready; any that are not frozen for this epoch are skipped */
  export(epoch: number, slots: readonly number[], { recipient, now, preCopy }: ExportOptions): SessionImport {
    const states = slots
      .flatMap((slot) => this.#owned(slot) ?? [])
      .filter(({ frozenFor }) => frozenFor === epoch);
    const exported = { epoch, to: recipient.to };
    for (const state of states) state.exported = exported;
    const head = { epoch, from: this.#self, slots: slotsOf(states) };
    if (preCopy === undefined) return { ...head, sessions: sessionsOf(states, now) };
    const { same = [], changed = [] } = Object.groupBy(states, (state) =>
      state.preCopy === preCopy ? 'same' : 'changed',
    );
    return { ...head, sessions: sessionsOf(changed, now), preCopy, unchanged: slotsOf(same) };
  }

  /** Stores nothing and returns false if the import refers to a pre-copy that is not here. */
  import({ epoch, slots, sessions, preCopy, unchanged = [] }: SessionImport, now: number): boolean {
    const bySlot = arrivedBySlot(sessions, now);
    for (const slot of unchanged) {
      const earlier = this.#preCopies.get(slot);
      if (earlier?.sessions === undefined || earlier.id !== preCopy) return false;
      bySlot.set(slot, earlier.sessions);
    }
    for (const slot of slots) {
      if ((this.#imports.get(slot)?.epoch ?? 0) > epoch) continue;
      this.#imports.set(slot, { epoch, sessions: bySlot.get(slot) });
    }
    return true;
  }

  /**
   * Returns the import that applies to a slot. If the instance missed the import's own table, its `since` still
   * identifies it.
   */
  importedFor(slot: number, seat: SlotAssignment): Imported | undefined {
    const imported = this.#imports.get(slot);
    if (imported === undefined) return undefined;
    const counts = imported.epoch === seat.term || imported.epoch === memberSince(seat, this.#self);
    return counts ? imported : undefined;
  }

  /** Ends the handoffs up to `epoch`, because a table with that epoch has arrived. */
  decided(epoch: number): void {
    for (const slot of this.#frozen) this.#thaw(slot, epoch);
    for (const received of [this.#imports, this.#preCopies])
      for (const [slot, one] of received) if (one.epoch <= epoch) received.delete(slot);
  }

  #thaw(slot: number, epoch: number): void {
    const state = this.#owned(slot);
    if (state !== undefined && state.frozenFor > epoch) return;
    this.#frozen.delete(slot);
    if (state === undefined) return;
    state.frozenFor = 0;
    state.exported = undefined;
  }
}

function slotsOf(states: readonly SlotState[]): number[] {
  return states.map(({ slot }) => slot);
}

function sessionsOf(states: readonly SlotState[], now: number): CarriedSession[] {
  const found: CarriedSession[] = [];
  for (const { slot, sessions } of states)
    for (const entry of sessions ?? []) found.push(carried(slot, entry, now));
  return found;
}

function arrivedBySlot(sessions: readonly CarriedSession[], now: number): Map<number, Sessions> {
  const bySlot = new Map<number, Sessions>();
  for (const session of sessions) {
    const found = bySlot.get(session.slot) ?? new Map<string, StoredSession>();
    bySlot.set(session.slot, found.set(session.key, arrived(session, now)));
  }
  return bySlot;
}
