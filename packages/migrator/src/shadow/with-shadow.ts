/**
 * Runs one task on a shadow. If the shadow or its connection dies midway, the task's error is replaced by one that says
 * what happened and what to do.
 */

import { OperationError } from '@holdfast/base';
import { isFatal } from '@holdfast/mariadb';
import { reasonOf } from '../connection/connect.ts';
import { startShadow, type ShadowOptions, type ShadowServer } from './shadow-server.ts';

/** Aborting the signal kills the shadow and whatever runs on it. */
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
    // The cause is left out, because it would only say that a connection was lost.
    throw new OperationError(explainLoss(await shadow.ending(), reasonOf(error)));
  } finally {
    signal.removeEventListener('abort', end);
  }
}

/** The driver marks connection errors as fatal, except for a failure to connect. */
function isLoss(error: unknown): boolean {
  return isFatal(error) || (error as NodeJS.ErrnoException).syscall === 'connect';
}

const shadowName = 'the shadow server, a throwaway mariadbd on which migrations are tried,';

/** Builds the message. `ending` is how the server exited, if it did. Pure. */
export function explainLoss(ending: string | undefined, reason: string): string {
  if (ending === undefined) return `${shadowName} closed the connection (${reason}): try again`;
  if (ending === 'SIGKILL')
    return `${shadowName} was killed, usually because memory ran out: free 200 MB for it, then try again`;
  return `${shadowName} exited unexpectedly (${ending}): try again`;
}
