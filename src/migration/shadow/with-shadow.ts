/**
 * A shadow for one piece of work. When the shadow ends in the middle of it, or the connection to it, the work fails in some
 * way of its own: here it is said what has happened, and what to do.
 */

import { OperationError } from '../../base/errors.ts';
import { reasonOf } from '../connect.ts';
import { isFatal } from '../statement-error.ts';
import { startShadow, type ShadowOptions, type ShadowServer } from './shadow-server.ts';

/** The signal ends the shadow, and with it whatever runs there. */
export async function withShadow<Result>(
  options: ShadowOptions,
  work: (shadow: ShadowServer) => Promise<Result>,
): Promise<Result> {
  const { signal } = options;
  await using shadow = await startShadow(options);
  const end = (): void => shadow.kill();
  signal.addEventListener('abort', end, { once: true });
  try {
    return await work(shadow);
  } catch (error) {
    signal.throwIfAborted();
    if (!isLoss(error)) throw error;
    // The cause would only say in the client's words that a connection was lost.
    throw new OperationError(explainLoss(await shadow.ending(), reasonOf(error)));
  } finally {
    signal.removeEventListener('abort', end);
  }
}

/** The client's library marks what ends a connection, but for one that could not be made. */
function isLoss(error: unknown): boolean {
  return isFatal(error) || (error as NodeJS.ErrnoException).syscall === 'connect';
}

const shadowName = 'the shadow server, a throwaway mariadbd on which migrations are tried,';

/** `ending` is how the server ended, if it did. Pure. */
export function explainLoss(ending: string | undefined, reason: string): string {
  if (ending === undefined) return `${shadowName} closed the connection (${reason}): try again`;
  if (ending === 'SIGKILL')
    return `${shadowName} was killed, mostly for want of memory: leave it 200 MB, then try again`;
  return `${shadowName} ended in the middle of its work (${ending}): try again`;
}
