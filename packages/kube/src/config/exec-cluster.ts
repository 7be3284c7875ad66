/** Builds the cluster information for a credential plugin that sets `provideClusterInfo`. Pure. */
import { defined } from '@holdfast/base';
import type { KubeConnection } from './connection.ts';
import type { ClusterEntry } from './kubeconfig-file.ts';

/** `spec.cluster` (https://kubernetes.io/docs/reference/config-api/client-authentication.v1/#client-authentication-k8s-io-v1-Cluster). */
export type ExecCluster = Readonly<Record<string, unknown>>;

/** The name of the kubeconfig cluster extension that is passed to plugins. */
const FOR_PLUGINS = 'client.authentication.k8s.io/exec';

/**
 * Like client-go, this inlines the CA certificate even if it comes from a file, and only passes a proxy that the
 * kubeconfig names.
 */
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
