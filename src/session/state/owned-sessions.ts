/** Reads, writes and expires the sessions of owned slots, and marks each change for replication. */
import type { SessionWrite } from './admission.ts';
import { isSettled, markDirty, type SlotState, type StoredSession } from './slot-state.ts';
import { shouldReplicateUse, type OutgoingCopies } from './outgoing-copies.ts';
import type { Tally } from './tally.ts';

export interface OwnedSessionsOptions {
  /** How long an unused session lives, in ms. */
  readonly idleMs: number;
  readonly outgoing: OutgoingCopies;
  readonly tally: Tally;
}

export class OwnedSessions {
  readonly #parts: OwnedSessionsOptions;

  constructor(parts: OwnedSessionsOptions) {
    this.#parts = parts;
  }

  read(hold: SlotState, key: string, now: number): Readonly<StoredSession> | undefined {
    const { idleMs } = this.#parts;
    const session = hold.sessions?.get(key);
    if (session === undefined) return undefined;
    if (now - session.used >= idleMs) {
      this.#forget(hold, key);
      return undefined;
    }
    session.used = now;
    if (hold.second !== undefined && shouldReplicateUse(session, idleMs, now)) {
      session.told = now;
      this.#changed(hold, key);
    }
    return session;
  }

  /**
   * Registers `ticket` to be resolved when the session's writes are acknowledged. Returns false if they already are.
   */
  await(hold: SlotState, key: string, ticket: number): boolean {
    if (!hold.isProven) {
      this.#changed(hold, key, ticket);
      return true;
    }
    const pending = hold.pending?.get(key);
    if (pending === undefined || isSettled(pending)) return false;
    (pending.isDirty ? pending.tickets : pending.sent).push(ticket);
    return true;
  }

  /** Returns false if the write is already acknowledged, in which case its ticket is never resolved. */
  write(hold: SlotState, key: string, { text, formatVersion, now, ticket }: SessionWrite): boolean {
    this.#leave(hold, key);
    if (text !== undefined) {
      (hold.sessions ??= new Map()).set(key, { text, formatVersion, used: now, told: now });
      this.#parts.tally.countSession(formatVersion, 1);
    }
    if (hold.second === undefined) return false;
    this.#changed(hold, key, ticket);
    return true;
  }

  endIdle(hold: SlotState, now: number): void {
    for (const [key, { used }] of hold.sessions ?? []) {
      if (now - used >= this.#parts.idleMs) this.#forget(hold, key);
    }
  }

  #forget(hold: SlotState, key: string): void {
    this.#leave(hold, key);
    if (hold.second !== undefined) this.#changed(hold, key);
  }

  #leave(hold: SlotState, key: string): void {
    const session = hold.sessions?.get(key);
    if (session === undefined) return;
    this.#parts.tally.countSession(session.formatVersion, -1);
    hold.sessions?.delete(key);
  }

  #changed(hold: SlotState, key: string, ticket?: number): void {
    markDirty(hold, key, ticket);
    this.#parts.outgoing.due(hold);
  }
}
