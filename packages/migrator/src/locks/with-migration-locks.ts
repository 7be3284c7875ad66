/** Runs another program's schema changes while no migrator is running. */
import { lockOptions, type RunOptions } from '../run/run.ts';
import { holdLocks } from './hold-locks.ts';
import type { DatabaseTarget } from '../connection/connect.ts';
import { withTarget } from '../connection/with-target.ts';

/**
 * Takes the migration locks and calls `work`.
 * @throws what `work` throws, and OperationError if another migrator holds the locks for too long or the database does
 * not respond
 */
export async function withMigrationLocks<Result>(
  options: Omit<RunOptions, 'set'>,
  work: (target: DatabaseTarget) => Promise<Result>,
): Promise<Result> {
  return withTarget(options, async (target) => {
    await using locks = await holdLocks(target, lockOptions(options));
    if (locks.isCluster) await locks.takeLease();
    return await work(target);
  });
}
