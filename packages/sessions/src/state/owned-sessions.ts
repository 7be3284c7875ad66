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

  read(state: SlotState, key: string, now: number): Readonly<StoredSession> | undefined {
    const { idleMs } = this.#parts;
    const session = state.sessions?.get(key);
    if (session === undefined) return undefined;
    if (now - session.used >= idleMs) {
      this.#forget(state, key);
      return undefined;
    }
    session.used = now;
    state.preCopy = undefined;
    if (state.second !== undefined && shouldReplicateUse(session, idleMs, now)) {
      session.replicatedUse = now;
      this.#changed(state, key);
    }
    return session;
  }

  /**
   * Registers `ticket` to be resolved when the session's writes are acknowledged. Returns false if they already are.
   */
  await(state: SlotState, key: string, ticket: number): boolean {
    if (!state.isProven) {
      this.#changed(state, key, ticket);
      return true;
    }
    const pending = state.pending?.get(key);
    if (pending === undefined || isSettled(pending)) return false;
    (pending.isDirty ? pending.tickets : pending.sent).push(ticket);
    return true;
  }

  /** Returns false if the write is already acknowledged, in which case its ticket is never resolved. */
  write(state: SlotState, key: string, { text, formatVersion, now, ticket }: SessionWrite): boolean {
    this.#leave(state, key);
    if (text !== undefined) {
      state.sessions ??= new Map();
      state.sessions.set(key, { text, formatVersion, used: now, replicatedUse: now });
      this.#parts.tally.countSession(formatVersion, 1);
    }
    if (state.second === undefined) return false;
    this.#changed(state, key, ticket);
    return true;
  }

  endIdle(state: SlotState, now: number): void {
    for (const [key, { used }] of state.sessions ?? []) {
      if (now - used >= this.#parts.idleMs) this.#forget(state, key);
    }
  }

  #forget(state: SlotState, key: string): void {
    this.#leave(state, key);
    if (state.second !== undefined) this.#changed(state, key);
  }

  #leave(state: SlotState, key: string): void {
    state.preCopy = undefined;
    const session = state.sessions?.get(key);
    if (session === undefined) return;
    this.#parts.tally.countSession(session.formatVersion, -1);
    state.sessions?.delete(key);
  }

  #changed(state: SlotState, key: string, ticket?: number): void {
    markDirty(state, key, ticket);
    this.#parts.outgoing.due(state);
  }
}
