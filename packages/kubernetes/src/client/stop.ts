/** Stops an application on a cluster by deleting its App, which keeps its volumes and passwords. */
import { OperationError, pollUntil, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import { isConflict, RESOURCE_TYPES, versionOf, type KubeObject } from '@holdfast/kube';
import { locateApp } from '@holdfast/spec';
import { namesOf } from '../platform/objects/names.ts';
import type { AppObject } from '../platform/observe/kinds.ts';
import { requireAppType } from './app-access.ts';
import { PACE } from './app-control.ts';
import { appSelector, listPods } from './app-pods.ts';
import { findClusterApp, type ClusterApp } from './connection.ts';
import { downBlocker } from './down-blocker.ts';

/** How long the pods may take to stop, in ms. */
const STOP_TIMEOUT = 15 * 60_000;
/** How often the deletion is tried. Conflicts are common, because the controller keeps writing the status. */
const MOST_TRIES = 10;

/** @returns false when there was no App */
export async function stopOnCluster(target: Target): Promise<boolean> {
  // The App holds the only other copy of the spec, so it is never deleted just for being the only one in its namespace.
  await locateApp(target.app, target.cwd);
  const app = await findClusterApp(target);
  const existed = await deleteApp(app);
  if (!existed) target.notify(`There is no App "${app.ref.name}" in the namespace "${app.ref.namespace}".`);
  await untilStopped(app, target);
  return existed;
}

async function deleteApp(app: ClusterApp): Promise<boolean> {
  const { client, ref } = app;
  for (let tries = 1; ; tries++) {
    const data = await dataObjects(app);
    const object = await client.get<AppObject>(RESOURCE_TYPES.App, ref).catch(requireAppType);
    if (object === undefined) return false;
    const blocker = downBlocker(object.metadata, data);
    if (blocker !== undefined) throw new UserError(`nothing was stopped: ${blocker}`);
    try {
      // The precondition makes sure that the App which is deleted is the one that was checked.
      await client.remove(RESOURCE_TYPES.App, ref, versionOf(object));
      return true;
    } catch (error) {
      if (!isConflict(error) || tries === MOST_TRIES) throw error;
    }
  }
}

async function dataObjects({ client, ref }: ClusterApp): Promise<KubeObject[]> {
  const { database, generated, ledger } = namesOf(ref.name);
  const secrets = await Promise.all(
    [database, generated, ledger].map((name) => client.get(RESOURCE_TYPES.Secret, { ...ref, name })),
  );
  const { items: claims } = await client.list(RESOURCE_TYPES.PersistentVolumeClaim, appSelector(ref));
  return [...claims, ...secrets.filter((secret) => secret !== undefined)];
}

async function untilStopped({ client, ref }: ClusterApp, { interrupted, notify }: Target): Promise<void> {
  let left: string[] = [];
  const hasStopped = async (): Promise<boolean> => {
    const items = await listPods(client, ref);
    const running = items.filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
    if (running.length > 0 && running.length !== left.length)
      notify(`waiting for ${counted(running.length, 'pod')} to stop`);
    left = running.map(({ metadata }) => metadata.name);
    return left.length === 0;
  };
  if (await pollUntil(hasStopped, { interval: PACE, timeout: STOP_TIMEOUT, signal: interrupted })) return;
  throw new OperationError(
    `the App is deleted, but these pods are still stopping: ${left.join(', ')}. Run the command again to keep waiting`,
  );
}
