/**
 * Chooses the batch size of a handoff. The users of a batch are blocked while it moves, and each batch costs a table.
 * So batches are small when there are many sessions, and large when there are few.
 */
import { SLOTS } from '@holdfast/sessions/protocol';

export interface BatchLimits {
  /** The smallest batch, however many sessions there are. */
  readonly atLeast: number;
  /** The largest batch. It is limited because users without a session are blocked too. */
  readonly atMost: number;
}

/**
 * On a machine, the smallest batches are in flight for half of the time, so fewer than 1% of users are blocked at any
 * moment. On a cluster, storing and sending a table takes a while however little it moves. Each user waits for one
 * table anyway, and a drain finishes sooner with fewer tables.
 */
export const BATCH_LIMITS = {
  machine: { atLeast: 1_024, atMost: Math.ceil(SLOTS / 8) },
  cluster: { atLeast: Math.ceil(SLOTS / 8), atMost: SLOTS },
} as const satisfies Record<string, BatchLimits>;

/** A batch may always contain this many sessions. */
const SESSIONS = 32;

export interface HandoffSource {
  /** The number of slots that it owns, at least 1. */
  readonly owned: number;
  /** The number of sessions in them, or undefined if it has not reported that. */
  readonly sessions: number | undefined;
}

export function batchSize({ owned, sessions }: HandoffSource, { atLeast, atMost }: BatchLimits): number {
  if (sessions === undefined) return atLeast;
  const withFewSessions = Math.floor((SESSIONS * owned) / Math.max(sessions, 1));
  return Math.min(atMost, Math.max(atLeast, withFewSessions));
}
