/** Finds what the namespace of a staging copy lacks. It changes nothing. */
import { keysOf, parseJson, UserError, valueAt } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { targetFlags, type Target } from '@holdfast/client';
import {
  inputsOf,
  lackOfCredentials,
  lackOfSecrets,
  missingSecrets,
  shellCredentials,
  type Lack,
  type RebuildRequest,
} from '@holdfast/client/backup';
import { RESOURCE_TYPES, unlessForbidden } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import type { Secret } from '../../platform/observe/kinds.ts';
import { findApp } from '../app-access.ts';
import type { ClusterApp } from '../connection.ts';
import { previewDeploy, type DeployRequest } from '../deploy.ts';
import { clusterSecrets } from '../secrets.ts';
import { lackOfOwnFiles } from './copy-secrets.ts';

interface Copy {
  readonly cluster: ClusterApp;
  readonly app: App;
  /** The namespace of the original. */
  readonly original: string;
}

/**
 * @param deployment the one that will make the copy, unless another tool manages its App
 * @param target names the copy's namespace
 */
export async function lacksOfCopy(
  copy: Copy,
  request: RebuildRequest,
  deployment: DeployRequest | undefined,
  target: Target,
): Promise<(Lack | undefined)[]> {
  const { cluster, app, original } = copy;
  const { client, ref } = cluster;
  const secrets = clusterSecrets({ client, namespace: ref.namespace });
  const isInShell = shellCredentials(app.backup?.to ?? '', target.env) !== undefined;
  return [
    isInShell ? undefined : await lackOfCredentials(app, secrets, targetFlags(target)),
    lackOfSecrets(await missingSecrets(secrets, app), targetFlags(target)),
    await lackOfObjects(copy, request, target),
    await lackOfOwnFiles({ client, ref: { ...ref, namespace: original } }, target, request.keep),
    deployment && (await refusalOf(deployment, target)),
  ];
}

/** Pull secrets and ConfigMaps belong to a namespace too. */
async function lackOfObjects(
  copy: Copy,
  request: RebuildRequest,
  { context = '.' }: Target,
): Promise<Lack | undefined> {
  const { client, ref } = copy.cluster;
  const { namespace } = ref;
  const commands: string[] = [];
  for (const { name, server } of await missingPullSecrets(copy, request))
    commands.push(
      `create secret docker-registry ${name} --namespace ${namespace} --docker-server ${server} --docker-username USER --docker-password TOKEN`,
    );
  for (const name of inputsOf(copy.app, 'configMap'))
    if ((await client.get(RESOURCE_TYPES.ConfigMap, { namespace, name })) === undefined)
      commands.push(`create configmap ${name} --namespace ${namespace} --from-literal KEY=VALUE`);
  if (commands.length === 0) return undefined;
  const isNew = await client
    .get(RESOURCE_TYPES.Namespace, { name: namespace })
    .then((found) => found === undefined, unlessForbidden);
  const kubectl = context === '.' ? 'kubectl' : `kubectl --context ${shellWord(context)}`;
  // `secret set` may have created the namespace by then, which `apply` tolerates.
  const first = `create namespace ${namespace} --dry-run=client --output yaml | ${kubectl} apply --filename -`;
  return {
    text: 'Its pods need these in their namespace:',
    commands: [...(isNew === true ? [first] : []), ...commands].map((command) => `${kubectl} ${command}`),
  };
}

/** One that the original does without is not needed. */
async function missingPullSecrets(
  { cluster: { client, ref }, app, original }: Copy,
  { registry, copyLogin }: RebuildRequest,
): Promise<{ name: string; server: string }[]> {
  const live = await findApp(client, { ...ref, namespace: original });
  const ofDeploy = registry !== undefined && copyLogin === true ? [] : (live?.spec.imagePullSecrets ?? []);
  const named = app.imagePullSecrets.length > 0 ? app.imagePullSecrets : ofDeploy.map(({ name }) => name);
  const find = (namespace: string, name: string): Promise<Secret | undefined> =>
    client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name });
  const missing: { name: string; server: string }[] = [];
  for (const name of named) {
    const theirs = await find(original, name).catch(unlessForbidden);
    if (theirs === undefined || (await find(ref.namespace, name)) !== undefined) continue;
    const config = parseJson(Buffer.from(theirs.data?.['.dockerconfigjson'] ?? '', 'base64').toString());
    missing.push({ name, server: shellWord(keysOf(valueAt(config, 'auths'))[0] ?? 'REGISTRY') });
  }
  return missing;
}

/** Planning finds a missing registry, login, builder or storage class. The deployment itself repeats its warnings. */
async function refusalOf(deployment: DeployRequest, target: Target): Promise<Lack | undefined> {
  try {
    await previewDeploy({ ...target, notify: () => undefined }, deployment);
    return undefined;
  } catch (error) {
    if (error instanceof UserError) return { text: `It cannot be deployed: ${error.message}` };
    throw error;
  }
}
