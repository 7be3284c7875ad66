/** Connects to the cluster that a target names, and finds its App. */
import { UserError } from '@holdfast/base';
import { version } from '@holdfast/base/processes';
import type { Target } from '@holdfast/client';
import { KubeClient } from '@holdfast/kube';
import { inClusterConnection, kubeconfigConnection, kubeconfigContext } from '@holdfast/kube/config';
import { locateApp } from '@holdfast/spec';
import { readAppName } from '@holdfast/spec/parse';
import { appNames, type AppRef } from './app-access.ts';
import { MANAGER } from './deploy/field-managers.ts';

/** `--context .` means the kubeconfig's current context. */
const CURRENT = '.';

export interface Cluster {
  readonly client: KubeClient;
  readonly namespace: string;
}

export interface ClusterApp {
  readonly client: KubeClient;
  readonly ref: AppRef;
}

/** @throws UserError when the target names no context, or the kubeconfig does not have it */
export async function connectCluster(target: Target): Promise<Cluster> {
  const { env } = target;
  if (target.context === undefined)
    throw new UserError('this command works on a cluster; name its context: --context NAME, or --context .');
  const context = target.context === CURRENT ? undefined : target.context;
  const connection = await kubeconfigConnection({ env, context });
  return clusterAt(connection, target);
}

/** Connects with the service account of the pod that this process runs in. */
export async function connectFromPod(target: Target): Promise<Cluster> {
  return clusterAt(await inClusterConnection(target.env), target);
}

function clusterAt(connection: ConstructorParameters<typeof KubeClient>[0], { namespace }: Target): Cluster {
  const client = new KubeClient(connection, { userAgent: `holdfast/${version()}`, manager: MANAGER });
  return { client, namespace: namespace ?? client.namespace };
}

/**
 * Resolves the context and namespace to explicit names, so that the target stays the same if the kubeconfig's current
 * context changes.
 */
export async function withExplicitContext<T extends Pick<Target, 'context' | 'namespace' | 'env'>>(
  target: T,
): Promise<T> {
  const { env } = target;
  const context = target.context === CURRENT ? undefined : target.context;
  const { name, namespace } = await kubeconfigContext({ env, context });
  return { ...target, context: name, namespace: target.namespace ?? namespace };
}

/** Finds the App that the nearest file names or, without a file, the only App in the namespace. */
export async function findClusterApp(target: Target, cluster?: Cluster): Promise<ClusterApp> {
  const { client, namespace } = cluster ?? (await connectCluster(target));
  const name = (await nameInFile(target)) ?? (await onlyName(client, namespace));
  return { client, ref: { namespace, name } };
}

async function nameInFile({ app, cwd, values = [] }: Target): Promise<string | undefined> {
  const file = await locateApp(app, cwd).then(
    (location) => location.file,
    (error: unknown) => {
      if (app === undefined && error instanceof UserError) return undefined;
      throw error;
    },
  );
  return file === undefined ? undefined : readAppName(file, cwd, values);
}

async function onlyName(client: KubeClient, namespace: string): Promise<string> {
  const names = await appNames(client, namespace);
  const [only] = names;
  if (only !== undefined && names.length === 1) return only;
  throw new UserError(
    only === undefined
      ? `there is no holdfast.yaml here, and no App in the namespace "${namespace}"`
      : `there are several Apps in the namespace "${namespace}": ${names.join(', ')}. Name the file of one with --app PATH.`,
  );
}
