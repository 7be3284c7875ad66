/**
 * Builds the connection that kubectl would use, from a context in the KUBECONFIG files or ~/.kube/config. An
 * unsupported setting is rejected by name, never ignored.
 */
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { defined, errorCode, UserError } from '@holdfast/base';
import { checkedProxy, proxyFor } from '@holdfast/base/network';
import type { Credentials, Environment, KubeConnection } from './connection.ts';
import { execCluster, type ExecCluster } from './exec-cluster.ts';
import { pluginCredentials } from './exec-plugin.ts';
import { cachedFor } from './cached-for.ts';
import {
  mergeKubeconfigs,
  type ClusterEntry,
  type ContextEntry,
  type Kubeconfig,
  type UserEntry,
} from './kubeconfig-file.ts';

export interface KubeconfigOptions {
  readonly env: Environment;
  /** The default is the kubeconfig's current context. */
  readonly context?: string | undefined;
}

/** How long a token file is cached, in ms. */
const TOKEN_FILE_KEPT = 60_000;

/**
 * Returns the name and namespace of the selected context.
 * @throws UserError
 */
export async function kubeconfigContext({
  env,
  context,
}: KubeconfigOptions): Promise<{ name: string; namespace: string }> {
  const { name, entry } = await readContext({ env, context });
  return { name, namespace: namespaceOf(entry) };
}

function namespaceOf({ namespace }: ContextEntry): string {
  return given(namespace) ?? 'default';
}

async function readContext({
  env,
  context,
}: KubeconfigOptions): Promise<{ config: Kubeconfig; name: string; entry: ContextEntry }> {
  const paths = kubeconfigPaths(env);
  const files = await readFiles(paths);
  if (files.length === 0) {
    throw new UserError(
      `No kubeconfig: there is no ${paths.join(', no ')}. Put your cluster's kubeconfig there, or its path into KUBECONFIG.`,
    );
  }
  const config = mergeKubeconfigs(files);
  return { config, ...chooseContext(config, context, paths.join(delimiter)) };
}

/** @throws UserError that names the file, context or entry that is missing, invalid or unsupported */
export async function kubeconfigConnection({ env, context }: KubeconfigOptions): Promise<KubeConnection> {
  const { config, name, entry } = await readContext({ env, context });
  const cluster = config.clusters.get(entry.cluster);
  if (cluster === undefined) throw missing('cluster', entry.cluster, name);
  const user = given(entry.user) === undefined ? {} : config.users.get(entry.user ?? '');
  if (user === undefined) throw missing('user', entry.user ?? '', name);
  refuseUnsupported(name, user);
  const reached = await howToReach(cluster, name, env);
  return {
    ...reached,
    namespace: namespaceOf(entry),
    credentials: await userCredentials(user, env, execCluster(cluster, reached)),
  };
}

async function howToReach(
  cluster: ClusterEntry,
  context: string,
  env: Environment,
): Promise<Omit<KubeConnection, 'namespace' | 'credentials'>> {
  const authority = await readPem(cluster['certificate-authority-data'], cluster['certificate-authority']);
  const serverName = given(cluster['tls-server-name']);
  const insecure = cluster['insecure-skip-tls-verify'];
  const server = checkedServer(cluster.server, context);
  const named = given(cluster['proxy-url']);
  const proxy =
    named === undefined
      ? proxyFor(server, env)
      : checkedProxy(named, `proxy-url of the context "${context}"`);
  return { server, ...defined({ authority, serverName, insecure, proxy }) };
}

/** As in kubectl, an empty string counts as unset. */
function given(text: string | undefined): string | undefined {
  return text === '' ? undefined : text;
}

/** Returns the paths at which kubectl looks for its configuration. */
export function kubeconfigPaths(env: Environment): string[] {
  const listed = (env['KUBECONFIG'] ?? '').split(delimiter).filter((path) => path !== '');
  return listed.length > 0 ? listed : [join(env['HOME'] ?? homedir(), '.kube', 'config')];
}

/** Like kubectl, this skips missing files. */
async function readFiles(paths: readonly string[]): Promise<{ path: string; text: string }[]> {
  const files = await Promise.all(
    paths.map(async (path) => {
      try {
        return [{ path, text: await readFile(path, 'utf8') }];
      } catch (error) {
        const code = errorCode(error);
        if (code === 'ENOENT') return [];
        throw new UserError(`Cannot read the kubeconfig ${path} (${code ?? 'unknown'})`, { cause: error });
      }
    }),
  );
  return files.flat();
}

function chooseContext(
  config: Kubeconfig,
  requested: string | undefined,
  where: string,
): { name: string; entry: ContextEntry } {
  const names = [...config.contexts.keys()].toSorted();
  const there = names.length === 0 ? 'There is none.' : `There are: ${names.join(', ')}.`;
  const name = requested ?? config.currentContext;
  if (name === undefined) {
    throw new UserError(`No context is current in ${where}. Name one with --context. ${there}`);
  }
  const entry = config.contexts.get(name);
  if (entry === undefined) throw new UserError(`There is no context "${name}" in ${where}. ${there}`);
  return { name, entry };
}

function missing(what: string, name: string, context: string): UserError {
  return new UserError(
    `The context "${context}" names the ${what} "${name}", which the kubeconfig does not have`,
  );
}

function refuseUnsupported(context: string, user: UserEntry): void {
  const found = [
    user['auth-provider'] === undefined || user['auth-provider'] === null ? [] : 'auth-provider',
    user.username === undefined ? [] : 'username',
    user.as === undefined ? [] : 'as (impersonation)',
  ].flat();
  if (found.length === 0) return;
  throw new UserError(
    `The context "${context}" uses ${found.join(' and ')}, which is not supported. Use a client certificate, a token or an exec plugin.`,
  );
}

function checkedServer(server: string, context: string): string {
  const protocol = URL.parse(server)?.protocol;
  if (protocol === 'https:' || protocol === 'http:') return server;
  throw new UserError(`The server of the context "${context}" is not a URL with https: ${server}`);
}

/** The precedence is kubectl's: inline data before a file, tokenFile before token, and both before a plugin. */
async function userCredentials(
  user: UserEntry,
  env: Environment,
  cluster: ExecCluster,
): Promise<KubeConnection['credentials']> {
  const certificate = await readPem(user['client-certificate-data'], user['client-certificate']);
  const key = await readPem(user['client-key-data'], user['client-key']);
  const own: Credentials = defined({ certificate, key });
  const tokenFile = given(user.tokenFile);
  if (tokenFile !== undefined) {
    return cachedFor(TOKEN_FILE_KEPT, async () => ({ ...own, token: (await readNamed(tokenFile)).trim() }));
  }
  const token = given(user.token);
  if (token !== undefined) return () => Promise.resolve({ ...own, token });
  if (!user.exec) return () => Promise.resolve(own);
  const ask = pluginCredentials(user.exec, env, cluster);
  return async (fresh) => ({ ...own, ...(await ask(fresh)) });
}

async function readPem(data: string | undefined, path: string | undefined): Promise<string | undefined> {
  if (given(data) !== undefined) return Buffer.from(data ?? '', 'base64').toString();
  return path === undefined || path === '' ? undefined : readNamed(path);
}

async function readNamed(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    throw new UserError(`Cannot read ${path}, which the kubeconfig names`, { cause });
  }
}
