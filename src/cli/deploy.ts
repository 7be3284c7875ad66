/** `deploy`: brings what the file says to a cluster, and shows how it gets there. */
import { alreadyExists } from '../kube/kube-error.ts';
import { applyApp, tryApply } from '../client/kubernetes/apply-app.ts';
import { bringFiles, removeOldFiles, tieToApp } from '../client/kubernetes/brought-files.ts';
import { bundleOf } from '../client/kubernetes/bundle.ts';
import { clusterDotenvClashes, loadClusterFile } from '../client/kubernetes/cluster-file.ts';
import { followApp, type FollowOptions } from './cluster-follow.ts';
import { clusterOf, type Cluster } from './cluster-place.ts';
import { warnOfOtherVersions } from './cluster-version.ts';
import { print, warn } from './output.ts';
import type { VerbContext } from './verb.ts';

export interface DeployOptions extends FollowOptions {
  readonly createNamespace?: boolean;
  /** Overrides fields that other field managers have set in the App. */
  readonly force?: boolean;
}

/** @returns 0 when everything is ready, 1 when the rollout fails */
export async function deploy(options: DeployOptions, context: VerbContext): Promise<number> {
  const cluster = await clusterOf(options, context);
  const { client, namespace } = cluster;
  const file = await loadClusterFile(options.app, context.cwd);
  for (const clash of await clusterDotenvClashes(file)) warn(context, clash);
  const { ref, spec, files } = await bundleOf(file, namespace);
  await warnOfOtherVersions({ client, ref }, context);
  const application = { ref, spec, force: options.force === true };
  if (options.createNamespace === true) await createNamespace(cluster);
  await tryApply(client, application);
  if (files !== undefined) await bringFiles(client, files);
  const object = await applyApp(client, application);
  if (files !== undefined) await tieToApp(client, files, object);
  await removeOldFiles(client, object);
  print(
    context,
    `${ref.name} is deployed to ${namespace}, generation ${object.metadata.generation ?? 1}`,
    'stderr',
  );
  return followApp({ client, ref }, object, options, context);
}

async function createNamespace({ client, namespace }: Cluster): Promise<void> {
  try {
    await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  } catch (error) {
    if (!alreadyExists(error)) throw error;
  }
}
