/** Lets a `deploy` that names a new object store end only once the backup pod has written to it, from inside the cluster. */
import { isStagingCopy } from '../../backup/messages.ts';
import { EXIT_FAILED } from '../../base/errors.ts';
import { pollUntil } from '../../base/poll.ts';
import type { Rollout } from '../../client/rollout.ts';
import type { CommandContext } from '../command.ts';
import { print } from '../display/output.ts';

/** The pod may have to wait for a node and a disk, in ms. */
const START_TIMEOUT = 600_000;

/**
 * The backup process writes to the archive before it reports anything but `starting`.
 * @returns the exit code
 */
export async function checkStore(rollout: Rollout, context: CommandContext): Promise<number> {
  let isFirst = true;
  const reported = async (): Promise<{ readonly state: string; readonly problem?: string } | false> => {
    const { backup = { state: 'none' } } = (await rollout.status()) ?? {};
    if (isFirst && backup.state === 'starting')
      print(context, 'backup: waiting for its pod to reach the store', 'stderr');
    isFirst = false;
    return backup.state !== 'starting' && backup;
  };
  const polling = { interval: rollout.pace, timeout: START_TIMEOUT, signal: context.interrupted };
  const { problem } = (await pollUntil(reported, polling)) ?? { problem: 'the backup pod has not started' };
  if (problem === undefined || isStagingCopy(problem) || context.interrupted.aborted) return 0;
  print(context, `The release is live, but it is not backed up: ${problem}`, 'stderr');
  return EXIT_FAILED;
}
