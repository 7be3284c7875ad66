/** Which cluster, namespace and App a verb is about. */
import { readFile } from 'node:fs/promises';
import { UserError } from '../base/errors.ts';
import { loadApp, locateApp } from '../app/load.ts';
import { valueAt } from '../base/raw-value.ts';
import { readYaml } from '../app/yaml-text.ts';
import { KubeClient } from '../kube/kube-client.ts';
import { kubeconfigConnection, kubeconfigContext } from '../kube/kubeconfig.ts';
import { appNames, type AppRef } from '../client/kubernetes/app-access.ts';
import { MANAGER } from '../client/kubernetes/field-managers.ts';
import type { CommonOptions, VerbContext } from './verb.ts';
import { version } from '../base/own-build.ts';

/** `--context .` means the kubeconfig's current context. */
const CURRENT = '.';

export interface Cluster {
  readonly client: KubeClient;
  readonly namespace: string;
}

export interface ClusterPlace {
  readonly client: KubeClient;
  readonly ref: AppRef;
}

/** @throws UserError when the target names no context, or the kubeconfig does not have it */
export async function clusterOf(options: CommonOptions, { env }: VerbContext): Promise<Cluster> {
  if (options.context === undefined)
    throw new UserError('this is done on a cluster; name its context: --context NAME, or --context .');
  const context = options.context === CURRENT ? undefined : options.context;
  const connection = await kubeconfigConnection({ env, context });
  const client = new KubeClient(connection, { userAgent: `holdfast/${version()}`, manager: MANAGER });
  return { client, namespace: options.namespace ?? client.namespace };
}

/**
 * Resolves the context and namespace to explicit names, so that the target stays the same if the kubeconfig's current
 * context changes.
 */
export async function withNamedPlace<Options extends CommonOptions>(
  options: Options,
  { env }: Pick<VerbContext, 'env'>,
): Promise<Options> {
  const context = options.context === CURRENT ? undefined : options.context;
  const { name, namespace } = await kubeconfigContext({ env, context });
  return { ...options, context: name, namespace: options.namespace ?? namespace };
}

/** Finds the App that the nearest file names or, without a file, the only App in the namespace. */
export async function clusterPlaceOf(options: CommonOptions, context: VerbContext): Promise<ClusterPlace> {
  const { client, namespace } = await clusterOf(options, context);
  const name = (await nameInFile(options, context)) ?? (await onlyName(client, namespace));
  return { client, ref: { namespace, name } };
}

/** Reads only the `name` key, so that a file with other errors still identifies its App. */
async function nameInFile({ app }: CommonOptions, { cwd }: VerbContext): Promise<string | undefined> {
  const file = await locateApp(app, cwd).then(
    (location) => location.file,
    (error: unknown) => {
      if (app === undefined && error instanceof UserError) return undefined;
      throw error;
    },
  );
  if (file === undefined) return undefined;
  const text = await readFile(file, 'utf8').catch(() => '');
  const name = valueAt(readYaml(text).data, 'name');
  return typeof name === 'string' ? name : (await loadApp(file, cwd)).app.name;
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
