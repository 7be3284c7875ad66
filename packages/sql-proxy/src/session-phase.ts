/**
 * The state machine of a client's connection, which runs one command at a time. Pure.
 *
 * ```text
 *                 logged-in         received            sent
 *   logging-in ─────────────▶ idle ──────────▶ waiting ──────▶ running ── ended ──▶ idle
 *       ▲                                      │ │ │ ▲           │
 *       └──────────── changed-user ────────────┘ │ │ └── left ───┘
 *                                                │ └─ answered ──▶ idle
 *                                                └─── answered, if it is long ──▶ discarding ── ended ──▶ idle
 *
 *   logging-in, idle or waiting ── began-work ──▶ working ── ended-work ──▶ the phase that it interrupted
 *   any ── closed ──▶ closed
 * ```
 *
 * `waiting` lasts until a server may get the command, has the session's state, and the command has been `approved` for it. While
 * `working`, the proxy runs its own statements, and events apply to the interrupted phase.
 */
import type { ClientCommand } from './read-command.ts';
import type { RunningCommand } from './running-command.ts';

export type Phase =
  | { readonly kind: 'logging-in' | 'idle' | 'closed' }
  /** `approved` is what the current server is to get for the command. */
  | { readonly kind: 'waiting'; readonly command: ClientCommand; readonly approved?: ClientCommand }
  | { readonly kind: 'running'; readonly command: ClientCommand; readonly running: RunningCommand }
  /** The rest of a long command is dropped, and then the client gets the response. */
  | { readonly kind: 'discarding'; readonly response: Buffer }
  | { readonly kind: 'working'; readonly interrupted: Phase };

export type SessionEvent =
  | { readonly kind: 'logged-in' | 'changed-user' | 'ended' | 'began-work' | 'ended-work' | 'closed' }
  /** The session no longer has its server. */
  | { readonly kind: 'left' }
  | { readonly kind: 'received' | 'approved'; readonly command: ClientCommand }
  | { readonly kind: 'sent'; readonly running: RunningCommand }
  | { readonly kind: 'answered'; readonly response: Buffer };

export const LOGGING_IN: Phase = { kind: 'logging-in' };
const IDLE: Phase = { kind: 'idle' };
const CLOSED: Phase = { kind: 'closed' };

/** @throws Error for an event that cannot happen in this phase */
export function nextPhase(phase: Phase, event: SessionEvent): Phase {
  if (phase.kind === 'closed' || event.kind === 'closed') return CLOSED;
  const next = transition(phase, event) ?? (event.kind === 'left' ? phase : undefined);
  if (next === undefined) throw new Error(`a session that is ${phase.kind} can't have ${event.kind}`);
  return next;
}

function transition(phase: Phase, event: SessionEvent): Phase | undefined {
  if (event.kind === 'began-work' && ['logging-in', 'idle', 'waiting'].includes(phase.kind))
    return { kind: 'working', interrupted: phase };
  switch (phase.kind) {
    case 'logging-in':
      return event.kind === 'logged-in' ? IDLE : undefined;
    case 'idle':
      return event.kind === 'received' ? { kind: 'waiting', command: event.command } : undefined;
    case 'waiting':
      return whileWaiting(phase.command, event);
    case 'running':
      if (event.kind === 'left') return { kind: 'waiting', command: phase.command };
      return event.kind === 'ended' ? IDLE : undefined;
    case 'discarding':
      return event.kind === 'ended' ? IDLE : undefined;
    case 'working':
      if (event.kind === 'ended-work') return phase.interrupted;
      return { kind: 'working', interrupted: nextPhase(phase.interrupted, event) };
    case 'closed':
      return CLOSED;
  }
}

function whileWaiting(command: ClientCommand, event: SessionEvent): Phase | undefined {
  if (event.kind === 'sent') return { kind: 'running', command, running: event.running };
  if (event.kind === 'approved') return { kind: 'waiting', command, approved: event.command };
  if (event.kind === 'answered')
    return command.isWhole ? IDLE : { kind: 'discarding', response: event.response };
  if (event.kind === 'left') return { kind: 'waiting', command };
  return event.kind === 'changed-user' ? LOGGING_IN : undefined;
}

/** Returns the phase as the client sees it, which knows nothing of the proxy's own work. */
export function forClient(phase: Phase): Phase {
  return phase.kind === 'working' ? phase.interrupted : phase;
}
