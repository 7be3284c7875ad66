/** What a credential plugin is told of the cluster if it wants to know (`provideClusterInfo`). Pure. */
import { defined } from '../base/defined.ts';
import type { KubeConnection } from './connection.ts';
import type { ClusterEntry } from './kubeconfig-file.ts';

/** `spec.cluster` (https://kubernetes.io/docs/reference/config-api/client-authentication.v1/#client-authentication-k8s-io-v1-Cluster). */
export type ExecCluster = Readonly<Record<string, unknown>>;

/** The extension of a cluster in the kubeconfig that is for plugins. */
const FOR_PLUGINS = 'client.authentication.k8s.io/exec';

/** As client-go does, gives the authority as data, also where it comes from a file, and only the proxy that the file names. */
export function execCluster(
  { extensions, ...cluster }: ClusterEntry,
  { server, authority, serverName }: Pick<KubeConnection, 'server' | 'authority' | 'serverName'>,
): ExecCluster {
  return {
    server,
    ...defined({
      'tls-server-name': serverName,
      'insecure-skip-tls-verify': cluster['insecure-skip-tls-verify'],
      'certificate-authority-data':
        authority === undefined ? undefined : Buffer.from(authority).toString('base64'),
      'proxy-url': cluster['proxy-url'],
      'disable-compression': cluster['disable-compression'],
      config: extensions?.find(({ name }) => name === FOR_PLUGINS)?.extension,
    }),
  };
}
