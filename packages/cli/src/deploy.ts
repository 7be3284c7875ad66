/** `holdfast deploy`, `release` and `rollback` change an application on a cluster and follow the rollout. */
import { UserError } from '@holdfast/base';
import { targetFlags } from '@holdfast/client';
import {
  deployApp,
  previewDeploy,
  releaseImages,
  rollBack,
  type DeployRequest,
} from '@holdfast/kubernetes/deploy';
import { checkStore } from './backup/check-store.ts';
import { targetOf, type CommandContext } from './command.ts';
import { followRollout, timeoutOf, type FollowOptions } from './display/follow-rollout.ts';
import { print, printJson } from './display/output.ts';

export type DeployOptions = FollowOptions & DeployRequest & { readonly dryRun?: boolean };

export type ReleaseOptions = FollowOptions & Pick<DeployRequest, 'recreate'>;

/** How long a smoke request is retried while there is no response. */
const SMOKE_TIMEOUT = '30s';

/** @returns 0 when everything is ready, 1 when the rollout, a new store or a smoke request fails */
export async function deploy(options: DeployOptions, context: CommandContext): Promise<number> {
  if (options.dryRun === true) return preview(options, context);
  // A mistake in this option must not surface only after the builds.
  timeoutOf(options);
  const { rollout, isPrepared, hasSmokeRequests, store } = await deployApp(
    targetOf(options, context),
    options,
  );
  const code = await followRollout(rollout, options, context);
  const isReady = code === 0 && options.wait && !context.interrupted.aborted;
  // An idle application writes nothing to the store, and would forward the smoke requests.
  if (!isReady || (await rollout.status())?.idle !== undefined) return code;
  const ofStore = await checkStore(store, rollout, context);

  return Math.max(ofStore, isPrepared && hasSmokeRequests ? await smokeTest(options, context) : 0);
}

async function preview(options: DeployOptions, context: CommandContext): Promise<number> {
  const plan = await previewDeploy(targetOf(options, context), options);
  if (options.json === true) printJson(context, { plan });
  else print(context, plan.join('\n'));
  return 0;
}

/** The results go to stderr like all progress, so that stdout has only the URL or the status. */
async function smokeTest(options: DeployOptions, context: CommandContext): Promise<number> {
  const { smoke } = await import('./smoke.ts');
  const code = await smoke(
    { ...options, json: false, timeout: SMOKE_TIMEOUT },
    { ...context, stdout: context.stderr },
  );
  if (code !== 0)
    print(
      context,
      `The release is live, but its smoke test failed. To go back: holdfast rollback${targetFlags(options)}`,
      'stderr',
    );
  return code;
}

/** @param changes arguments such as `login=registry.example/login:2` */
export async function release(
  changes: readonly string[],
  options: ReleaseOptions,
  context: CommandContext,
): Promise<number> {
  timeoutOf(options);
  const images = Object.fromEntries(changes.map(parseChange));
  return followRollout(
    await releaseImages(targetOf(options, context), images, options.recreate),
    options,
    context,
  );
}

export async function rollback(options: ReleaseOptions, context: CommandContext): Promise<number> {
  timeoutOf(options);
  return followRollout(await rollBack(targetOf(options, context), options.recreate), options, context);
}

function parseChange(change: string): [service: string, image: string] {
  const [, service, image] = /^([^=\s]+)=(\S+)$/.exec(change) ?? [];
  if (service === undefined || image === undefined)
    throw new UserError(
      `"${change}" is not of the form SERVICE=IMAGE, such as login=registry.example/login:2`,
    );
  return [service, image];
}
