import { sleep } from '@holdfast/base';
import { connect } from '@holdfast/client';
import type { AppStatus } from '@holdfast/engine/status';
import type { Rollout } from '@holdfast/kubernetes/deploy';
import { targetOf, type CommandContext, type CommonOptions } from '../command.ts';
import { followRollout } from '../display/follow-rollout.ts';

/** How long the controller gets to notice that the restore is over, in ms. Until then the App's status says that it is not. */
const NOTICE = 3_000;

/** Follows an App until it is ready after a restore. */
export async function followRestore(
  options: CommonOptions,
  context: CommandContext,
  notice: number = NOTICE,
): Promise<number> {
  const client = await connect(targetOf(options, context));
  await sleep(notice, context.interrupted);
  // The requests that a restore has cost are not those of a release.
  const status = async (): Promise<AppStatus | undefined> => {
    const found = await client.status();
    if (found === undefined) return undefined;
    const { lastRelease: _, ...rest } = found;
    return rest;
  };
  const rollout: Rollout = { name: '', generation: 0, pace: client.pace, status };
  return followRollout(rollout, { ...options, wait: true }, context);
}
