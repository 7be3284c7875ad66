/** Follows a deployment, and imports `database.initialData` when a new database waits for it. */
import type { Target } from '@holdfast/client';
import { awaitsInitialData } from '@holdfast/client/database';
import { isDecided } from '../operations/readiness.ts';
import type { AppStatus } from '@holdfast/engine/status';
import type { CommandContext } from '../command.ts';

/** @param follow is called again after an import, which therefore does not count towards its time limit */
export async function followFirstStart(
  follow: (until: (status: AppStatus) => boolean) => Promise<AppStatus | undefined>,
  target: Target,
  context: CommandContext,
): Promise<AppStatus | undefined> {
  const status = await follow((seen) => awaitsInitialData(seen) || isDecided(seen));
  if (!awaitsInitialData(status) || context.interrupted.aborted) return status;
  await (await import('../initial-data.ts')).loadInitialData(target, context);
  return follow(isDecided);
}
