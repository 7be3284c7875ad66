/** `holdfast deploy`, `release` and `rollback` change an application on a cluster and follow the rollout. */
import { UserError } from '../base/errors.ts';
import { deployApp, type DeployRequest } from '../client/deploy.ts';
import { releaseImages, rollBack } from '../client/release.ts';
import { targetOf, type CommandContext } from './command.ts';
import { followRollout, type FollowOptions } from './display/follow-rollout.ts';

export type DeployOptions = FollowOptions & DeployRequest;

/** @returns 0 when everything is ready, 1 when the rollout fails */
export async function deploy(options: DeployOptions, context: CommandContext): Promise<number> {
  return followRollout(await deployApp(targetOf(options, context), options), options, context);
}

/** @param changes arguments such as `login=registry.example/login:2` */
export async function release(
  changes: readonly string[],
  options: FollowOptions,
  context: CommandContext,
): Promise<number> {
  const images = Object.fromEntries(changes.map(parseChange));
  return followRollout(await releaseImages(targetOf(options, context), images), options, context);
}

export async function rollback(options: FollowOptions, context: CommandContext): Promise<number> {
  return followRollout(await rollBack(targetOf(options, context)), options, context);
}

function parseChange(change: string): [service: string, image: string] {
  const [, service, image] = /^([^=\s]+)=(\S+)$/.exec(change) ?? [];
  if (service === undefined || image === undefined)
    throw new UserError(
      `"${change}" is not of the form SERVICE=IMAGE, such as login=registry.example/login:2`,
    );
  return [service, image];
}
