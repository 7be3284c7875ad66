/** The states of a replication member's server, and their transitions. See the diagram in docs/architecture.md. Pure. */
import type { RunningServer } from '../cluster/member.ts';

export type ReplicationState = {
  /** The epoch that this member has claimed, or tried to, with the data that it has now. */
  readonly claimed?: number | undefined;
} & (
  | { readonly kind: 'down'; readonly since: number; readonly running?: undefined }
  /** A killed server keeps its state for the moment that its process takes to exit. */
  | { readonly kind: 'read-only' | 'writable'; readonly running: RunningServer; readonly isKilled?: boolean }
);

export type ReplicationEvent =
  | { readonly kind: 'exited'; readonly at: number }
  | { readonly kind: 'connected'; readonly running: RunningServer }
  | { readonly kind: 'claimed'; readonly epoch: number }
  | { readonly kind: 'opened' | 'switched-over' | 'killed' };

export function nextState(state: ReplicationState, event: ReplicationEvent): ReplicationState {
  const isDown = state.kind === 'down';
  switch (event.kind) {
    case 'exited':
      return { kind: 'down', since: event.at };
    case 'connected':
      return { kind: isDown ? 'read-only' : state.kind, running: event.running, claimed: state.claimed };
    case 'claimed':
      return { ...state, claimed: event.epoch };
    case 'opened':
      return isDown ? state : { ...state, kind: 'writable' };
    case 'switched-over':
      return isDown ? state : { ...state, kind: 'read-only', claimed: undefined };
    case 'killed':
      return isDown ? { ...state, claimed: undefined } : { ...state, claimed: undefined, isKilled: true };
  }
}
