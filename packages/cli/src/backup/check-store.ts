/** Lets a `deploy` that names a new object store end only once the backup pod has written to it, from inside the cluster. */
import { isStagingCopy, POD_IS_WAITING } from '@holdfast/backup/status';
import { EXIT_FAILED, pollUntil } from '@holdfast/base';
import type { Deployed, Rollout } from '@holdfast/kubernetes/deploy';
import type { CommandContext } from '../command.ts';
import { print } from '../display/output.ts';

/** The pod may have to wait for a node and a disk, in ms. */
const START_TIMEOUT = 600_000;

/**
 * The backup process writes to the archive before it reports anything but `starting`.
 * @returns the exit code
 */
export async function checkStore(
  store: Deployed['store'],
  rollout: Rollout,
  context: CommandContext,
): Promise<number> {
  if (store === undefined || (store === 'unchanged' && !(await hasOnlyFailed(rollout)))) return 0;
  const problems: (string | undefined)[] = [];
  const hasReported = async (): Promise<boolean> => {
    const backup = (await rollout.status())?.backup;
    // What a ready process reports is only a warning, such as that of retention.
    const reported = backup?.state === 'ready' ? undefined : backup?.problem;
    const problem = backup?.state === 'starting' ? `${POD_IS_WAITING} to reach the store` : reported;
    const isWaiting = problem?.startsWith(POD_IS_WAITING) === true;
    if (isWaiting && problem !== problems.at(-1)) print(context, `backup: ${problem}`, 'stderr');
    problems.push(problem);
    return !isWaiting;
  };
  await pollUntil(hasReported, {
    interval: rollout.pace,
    timeout: START_TIMEOUT,
    signal: context.interrupted,
  });
  const problem = problems.at(-1);
  if (problem === undefined || isStagingCopy(problem) || context.interrupted.aborted) return 0;
  print(context, `The release is live, but it is not backed up: ${problem}`, 'stderr');
  return EXIT_FAILED;
}

/**
 * Repeating a failed `deploy` must fail again. An outage does not count once the running backup pod has reached the store,
 * but a pod that has started during the outage cannot tell it from a wrong setting.
 */
async function hasOnlyFailed(rollout: Rollout): Promise<boolean> {
  const { state, until } = (await rollout.status())?.backup ?? {};
  return state === 'failed' && until === undefined;
}
