/**
 * The address of an API server and the credentials for it. Credentials are fetched before every request, because
 * service account tokens and exec plugin tokens are rotated while a process runs.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';
import { cachedFor } from './cached-for.ts';

/** A bearer token, a client certificate, both or neither. */
export interface Credentials {
  readonly token?: string;
  /** The PEM client certificate, which goes with `key`. */
  readonly certificate?: string;
  readonly key?: string;
}

export interface KubeConnection {
  /** `https://host:port`, optionally with a path prefix. */
  readonly server: string;
  /** The CA certificate in PEM. The default is the system's trust store. */
  readonly authority?: string;
  /** The name to expect in the server's certificate instead of the host name. */
  readonly serverName?: string;
  /** Skips the verification of the server's certificate, at the user's request. */
  readonly insecure?: boolean;
  /** The URL of the proxy to connect through. */
  readonly proxy?: string;
  /** A pod reaches the API servers themselves, and must notice quickly when one dies. */
  readonly isInCluster?: boolean;
  readonly namespace: string;
  /** `fresh` bypasses any cache, because the previous credentials were rejected with 401. */
  readonly credentials: (fresh?: boolean) => Promise<Credentials>;
}

/** The environment of a process. */
export type Environment = Readonly<Record<string, string | undefined>>;

const SERVICE_ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';
/** How long a token is cached, in ms. The kubelet replaces the file long before the token expires. */
const TOKEN_KEPT = 60_000;

/**
 * Returns the in-cluster connection of a pod's service account.
 * @param folder where the service account's files are mounted
 * @throws UserError outside of a pod, or if the pod has no service account token
 */
export async function inClusterConnection(
  env: Environment,
  folder = SERVICE_ACCOUNT,
): Promise<KubeConnection> {
  const host = env['KUBERNETES_SERVICE_HOST'];
  const port = env['KUBERNETES_SERVICE_PORT'];
  if (host === undefined || port === undefined) {
    throw new UserError(
      'Not in a pod: KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set. Name a context with --context.',
    );
  }
  const read = (file: string): Promise<string> => readServiceAccount(folder, file);
  const credentials = cachedFor(TOKEN_KEPT, async () => ({ token: (await read('token')).trim() }));
  const [authority, namespace] = await Promise.all([read('ca.crt'), read('namespace'), credentials()]);
  const server = `https://${inUrl(host)}:${port}`;
  return { server, authority, namespace: namespace.trim(), isInCluster: true, credentials };
}

async function readServiceAccount(folder: string, file: string): Promise<string> {
  try {
    return await readFile(join(folder, file), 'utf8');
  } catch (cause) {
    throw new UserError(
      `Cannot read the service account's ${file} in ${folder}. Give the pod a service account, and do not set automountServiceAccountToken to false.`,
      { cause },
    );
  }
}
