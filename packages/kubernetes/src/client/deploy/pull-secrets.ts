/**
 * Lets a cluster pull from the registry. The user's login can usually push, and whoever may create pods in a namespace can read its
 * Secrets, so the login is copied only on request, and only if an image cannot be pulled without one.
 */
import { keysOf, parseJson, UserError, valueAt } from '@holdfast/base';
import { listed, shellWord } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import { isForbidden, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { Secret } from '../../platform/observe/kinds.ts';
import { locateImage } from './images/image-lookup.ts';
import { isCloudToken } from './images/registry-exposure.ts';
import { basicAuth, type Login } from './images/registry-login.ts';
import { digestOfTag, type Registry } from './images/registry.ts';

/** A pull secret that `deploy` adds to the pods of the App or of the controller. */
export interface PullSecret {
  readonly namespace: string;
  readonly name: string;
  /** The images that those pods may run. One that is missing or in another registry does not count. */
  readonly images: readonly string[];
  /** Whether pods name it already. That decides for a user who may not read Secrets. */
  readonly isInUse: boolean;
}

export interface PullRequest {
  readonly client: KubeClient;
  /** A local cluster gets its images without one. */
  readonly registry: Registry | undefined;
  readonly secrets: readonly PullSecret[];
  readonly mayCopyLogin: boolean;
}

export interface PullPlan {
  /** It must run after the pushes, because a registry tells only of existing images whether they are private. */
  readonly steps: readonly { readonly description: string; run(): Promise<void> }[];
  /** Whether pods should name this Secret, once the steps have run. */
  readonly has: (secret: PullSecret | undefined) => boolean;
}

const CONFIG_KEY = '.dockerconfigjson';

/** A Secret that exists is used as it is, whether the user or an earlier deploy has made it. */
export async function planPullSecrets(request: PullRequest, target: Target): Promise<PullPlan> {
  const { client, registry, secrets, mayCopyLogin } = request;
  if (registry === undefined) return { steps: [], has: () => false };
  const { host, login } = registry;
  const present = new Set<PullSecret | undefined>();
  for (const secret of secrets) if (await exists(client, secret, host)) present.add(secret);
  const has = (secret: PullSecret | undefined): boolean => present.has(secret);
  const open = secrets.filter((secret) => mayCopyLogin || !has(secret));
  if (login === undefined || isCloudToken(host, login) || open.length === 0) return { steps: [], has };
  const description = mayCopyLogin
    ? `store your login for ${host} in ${listed(open.map(nameOf))}, if pulling needs one`
    : `check that the cluster can pull from ${host}`;
  const run = async (): Promise<void> => {
    const needed: PullSecret[] = [];
    for (const secret of open)
      if (await needsLogin(registry, secret, target.interrupted)) needed.push(secret);
    if (needed.length > 0 && !mayCopyLogin) throw new UserError(refusal(host, needed, target));
    for (const secret of needed) {
      await storeLogin(client, secret, host, login);
      present.add(secret);
    }
  };
  return { steps: [{ description, run }], has };
}

function nameOf({ namespace, name }: PullSecret): string {
  return `${namespace}/${name}`;
}

/** One for another registry is left from before a move. Docker Hub's logins are stored under several names. */
async function exists(client: KubeClient, secret: PullSecret, host: string): Promise<boolean> {
  const { namespace, name, isInUse } = secret;
  try {
    const found = await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name });
    const config = parseJson(Buffer.from(found?.data?.[CONFIG_KEY] ?? '', 'base64').toString());
    return keysOf(valueAt(config, 'auths')).some(
      (server) => server.replace(/^(https?:\/\/)?(index\.(?=docker\.io))?/, '').split('/')[0] === host,
    );
  } catch (error) {
    if (isForbidden(error)) return isInUse;
    throw error;
  }
}

/** Registries hide a private image in different ways, so it is one that only the login finds. */
async function needsLogin(registry: Registry, { images }: PullSecret, signal: AbortSignal): Promise<boolean> {
  const { host } = registry;
  for (const image of new Set(images)) {
    const { repository = '', reference: tag = '' } = locateImage(image) ?? {};
    if (!repository.startsWith(`${host}/`)) continue;
    const finds = (login: Login | undefined): Promise<boolean> =>
      digestOfTag(
        { ...registry, prefix: host, login },
        { name: repository.slice(host.length + 1), tag },
        signal,
      ).then(
        (digest) => digest !== undefined,
        (error: unknown) => (error instanceof UserError ? false : Promise.reject(error as Error)),
      );
    if (!(await finds(undefined)) && (await finds(registry.login))) return true;
  }
  return false;
}

function refusal(host: string, needed: readonly PullSecret[], { context = '.' }: Target): string {
  const kubectl = context === '.' ? 'kubectl' : `kubectl --context ${shellWord(context)}`;
  return [
    'pulling needs a login, and yours was not copied, because it can also push. Create a pull secret with one that can only pull:',
    ...needed.map(
      ({ namespace, name }) =>
        `  ${kubectl} create secret docker-registry ${name} --namespace ${namespace} --docker-server ${host} --docker-username USER --docker-password TOKEN`,
    ),
    'Or add --copy-login, if everyone who can create pods there may use yours.',
    'If the nodes have their own login, write imagePullSecrets: [] in the file.',
  ].join('\n');
}

/** Only the login of this one registry leaves the user's machine. */
async function storeLogin(
  client: KubeClient,
  { namespace, name }: PullSecret,
  host: string,
  login: Login,
): Promise<void> {
  const config = JSON.stringify({ auths: { [host]: { auth: basicAuth(login) } } });
  await client.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { namespace, name },
    type: 'kubernetes.io/dockerconfigjson',
    data: { [CONFIG_KEY]: Buffer.from(config).toString('base64') },
  });
}
