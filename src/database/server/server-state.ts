/** How a server is, and whether it is to be started, from what is known of its last life. Pure. */
import { restartsIn, stateAfterEnd } from '../../base/backoff.ts';
import type { ServerLife } from './server-process.ts';

/**
 * - `absent`: it is to be started
 * - `starting`: it has not answered yet, or its next start is not due yet
 * - `unready`: it has answered before
 * - `failed`: it has ended more than once in a row, and its next start is not due yet
 */
export interface ServerState {
  readonly state: 'absent' | 'starting' | 'ready' | 'unready' | 'failed';
  readonly problem?: string;
  /** Of one that has ended: how long until its next start, in ms. */
  readonly startsIn?: number;
}

/** @param answer what it says while it runs, once it was asked */
export function serverState(
  life: ServerLife | undefined,
  answer: ServerState | undefined,
  now: number,
): ServerState {
  if (life === undefined) return { state: 'absent' };
  const { exitedAt, failures, exit: problem = 'it has ended' } = life;
  if (exitedAt === undefined) return answer ?? { state: 'starting' };
  const died = { since: exitedAt, failures };
  return { state: stateAfterEnd(died, now), problem, startsIn: restartsIn(died, now) };
}
