/**
 * Tracks handoffs in progress: slots that are frozen and exported on the old owner, and imported on the target. Only a
 * table decides whether they have moved, so nothing changes until one arrives with at least the handoff's epoch.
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
import { memberSince, type SlotAssignment } from '../../protocol/handoff-table.ts';

/** The run id of a handoff's target, and its future role. */
export interface Recipient {
  readonly to: string;
  readonly as: 'owner' | 'second';
}

export class Handoffs {
  readonly #self: string;
  readonly #owned: (slot: number) => SlotState | undefined;
  readonly #frozen = new Set<number>();
  readonly #imports = new Map<number, Imported>();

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

  /** @param slots slots that are ready; any that are not frozen for this epoch are skipped */
  export(epoch: number, slots: readonly number[], { to, now }: { to: string; now: number }): SessionImport {
    const given: number[] = [];
    const sessions: CarriedSession[] = [];
    for (const slot of slots) {
      const state = this.#owned(slot);
      if (state?.frozenFor !== epoch) continue;
      given.push(slot);
      state.exported = { epoch, to };
      for (const entry of state.sessions ?? []) sessions.push(carried(slot, entry, now));
    }
    return { epoch, from: this.#self, slots: given, sessions };
  }

  import({ epoch, slots, sessions }: SessionImport, now: number): void {
    const bySlot = new Map<number, Sessions>();
    for (const session of sessions) {
      const found = bySlot.get(session.slot) ?? new Map<string, StoredSession>();
      bySlot.set(session.slot, found.set(session.key, arrived(session, now)));
    }
    for (const slot of slots) {
      if ((this.#imports.get(slot)?.epoch ?? 0) > epoch) continue;
      this.#imports.set(slot, { epoch, sessions: bySlot.get(slot) });
    }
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
    for (const [slot, imported] of this.#imports) if (imported.epoch <= epoch) this.#imports.delete(slot);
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
