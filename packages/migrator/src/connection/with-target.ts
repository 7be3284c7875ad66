/** Opens one connection for one migration task. */

import { OperationError, UserError } from '@holdfast/base';
import { connect, disconnect, stopStatement, type DatabaseTarget } from './connect.ts';
import { explained, isBlocked } from '../run/statement-error.ts';

export interface TargetOptions {
  /** The database's URL. See connection-url.ts. */
  readonly url: string;
  /** Kills the running statement. */
  readonly signal: AbortSignal;
}

const BLOCKED =
  'Another connection was in their way, and the next run resumes where this one stopped. If that fails too, see: holdfast database top';

/** Connects, runs `work` and disconnects. Aborting the signal kills the running statement. */
export async function withTarget<Result>(
  { url, signal }: TargetOptions,
  work: (target: DatabaseTarget) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  const target = await connect(url);
  let stopping: Promise<void> | undefined;
  const stop = (): void => {
    stopping = stopStatement(url, target);
  };
  signal.addEventListener('abort', stop, { once: true });
  try {
    return await work(target);
  } catch (error) {
    signal.throwIfAborted();
    if (error instanceof UserError || error instanceof OperationError) throw error;
    const advice = isBlocked(error) ? `. ${BLOCKED}` : '';
    throw new OperationError(
      `the migrations of ${target.database} were stopped: ${explained(error)}${advice}`,
      {
        cause: error,
      },
    );
  } finally {
    signal.removeEventListener('abort', stop);
    await stopping;
    await disconnect(target);
  }
}
