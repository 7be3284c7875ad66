/** Reads the versions of the controller and the charts on a cluster, as far as the user's permissions allow. */
import { defined, UserError, valueAt } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { UNREPORTED } from '@holdfast/engine/status';
import { clusterMismatch, type ClusterVersions } from '../platform/cluster-mismatch.ts';
import { isForbidden, isNotFound, RESOURCE_TYPES, type KubeClient, type KubeObject } from '@holdfast/kube';
import { CONTROLLERS } from '../platform/objects/names.ts';
import { readUpgradeBlocker } from '../platform/upgrade-blocker.ts';
import type { AppRef } from './app-access.ts';
import type { ClusterApp } from './connection.ts';

const SEMVER = String.raw`\d+\.\d+\.\d+(?:-[\w.-]+)?`;

/** @param ref the App, which need not exist */
export async function readVersions(client: KubeClient, ref: AppRef | undefined): Promise<ClusterVersions> {
  const [app, deployments] = await Promise.all([
    ref && client.get<KubeObject>(RESOURCE_TYPES.App, ref).catch(unseen),
    client.list<KubeObject>(RESOURCE_TYPES.Deployment, CONTROLLERS).catch(unseen),
  ]);
  // With several controllers, each in its own namespace, the App does not say which one manages it.
  return versionsOf(version(), app, deployments?.items.length === 1 ? deployments.items[0] : undefined);
}

function unseen(error: unknown): undefined {
  if (isForbidden(error) || isNotFound(error)) return undefined;
  throw error;
}

/**
 * Pure.
 * @param deployment the controller's Deployment
 */
export function versionsOf(
  cli: string,
  app: KubeObject | undefined,
  deployment: KubeObject | undefined,
): ClusterVersions {
  const controller = controllerOf(app, deployment);
  return {
    cli,
    ...defined({ controller, chart: chartOf('holdfast', deployment), appChart: chartOf('app', app) }),
  };
}

/**
 * The version that the controller reports takes precedence. Before it has seen the App, the image's tag or the
 * Deployment's label is used.
 */
function controllerOf(app: KubeObject | undefined, deployment: KubeObject | undefined): string | undefined {
  const reported = valueAt(app, 'status', 'controllerVersion');
  if (typeof reported === 'string') return reported;
  const containers = valueAt(deployment, 'spec', 'template', 'spec', 'containers');
  const image = Array.isArray(containers) ? String(valueAt(containers[0], 'image')) : '';
  const tag =
    /:v?(\d+\.\d+\.\d+)(?:@|$)/.exec(image)?.[1] ??
    deployment?.metadata.labels?.['app.kubernetes.io/version'];
  // The CRD gives a new App the generation 0.
  const isReconciled = (valueAt(app, 'status', 'observedGeneration') ?? 0) !== 0;
  return tag ?? (isReconciled ? UNREPORTED : undefined);
}

function chartOf(name: string, object: KubeObject | undefined): string | undefined {
  return new RegExp(`^${name}-(${SEMVER})`).exec(object?.metadata.labels?.['helm.sh/chart'] ?? '')?.[1];
}

/** @throws UserError with the step to take, if the controller cannot be upgraded in place */
export async function refuseTooOld(client: KubeClient, ref: AppRef): Promise<void> {
  const mismatch = clusterMismatch(await readVersions(client, ref));
  if (mismatch?.isTooOld === true)
    throw new UserError(
      `${mismatch.found}. This CLI cannot upgrade that controller in place: ${mismatch.remedy}.`,
    );
}

/** Returns undefined also if the user may not list every App. The new controller then checks for itself. */
export function visibleUpgradeBlocker(client: KubeClient): Promise<string | undefined> {
  return readUpgradeBlocker(client).catch(unseen);
}

/** @throws UserError with the commands to run, if any App has pods that are too old for this version's controller */
export async function refuseOldPods(client: KubeClient): Promise<void> {
  const blocker = await visibleUpgradeBlocker(client);
  if (blocker !== undefined) throw new UserError(`nothing was changed, because ${blocker}`);
}

/** Warns when the controller or the charts are of another version than this program. */
export async function warnOfOtherVersions({ client, ref }: ClusterApp, { notify }: Target): Promise<void> {
  const mismatch = clusterMismatch(await readVersions(client, ref));
  if (mismatch !== undefined) notify(`warning: ${mismatch.found}; ${mismatch.remedy}`);
}
