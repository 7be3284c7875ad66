/** Derives a server's state, and whether it should be started, from its most recent run. Pure. */
import { restartsIn, stateAfterEnd } from '@holdfast/base';
import type { ServerRun } from './server-process.ts';

/**
 * The states other than `ready` are:
 * - `absent`: the server should be started.
 * - `starting`: it has not responded yet, or is waiting for its restart.
 * - `unready`: it responded before, but no longer does.
 * - `failed`: it has exited more than once in a row, and is waiting for its restart.
 */
export interface ServerState {
  readonly state: 'absent' | 'starting' | 'ready' | 'unready' | 'failed';
  readonly problem?: string;
  /** For a server that has exited, the time until its restart, in ms. */
  readonly startsIn?: number;
}

/** @param answer the result of the last probe, if there has been one */
export function serverState(
  run: ServerRun | undefined,
  answer: ServerState | undefined,
  now: number,
): ServerState {
  if (run === undefined) return { state: 'absent' };
  const { exitedAt, failures, exit: problem = 'it has exited' } = run;
  if (exitedAt === undefined) return answer ?? { state: 'starting' };
  const died = { since: exitedAt, failures };
  return { state: stateAfterEnd(died, now), problem, startsIn: restartsIn(died, now) };
}
