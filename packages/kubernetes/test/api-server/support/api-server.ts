/**
 * A real Kubernetes API server without nodes: etcd and kube-apiserver from the test cluster's cache, on loopback. No pod
 * ever runs, so it starts in seconds, and several test files can each have their own.
 */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { program } from '../../charts/helm.ts';
import { until } from '@holdfast/testing/until';
import { clusterAt, type TestCluster } from '../../../../../e2e/kubernetes/support/cluster.ts';
import { makeCertificate } from '@holdfast/testing/certificates';
import { startDaemon } from '@holdfast/testing/daemon';
import { freePort } from '@holdfast/testing/free-port';

/** A timeout for a busy machine, in ms. */
const READY_WITHIN = 180_000;

/** As on the test cluster, the log has the requests of service accounts. */
const AUDIT_POLICY = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [{ level: 'Metadata', userGroups: ['system:serviceaccounts'] }],
};

export interface ApiServer extends TestCluster {
  /** Writes a kubeconfig for a service account, and returns its path. */
  kubeconfigOf(namespace: string, account: string): Promise<string>;
}

/** @param controllers those of kube-controller-manager that the test needs */
export async function startApiServer(controllers: readonly string[] = []): Promise<ApiServer> {
  const resources = new AsyncDisposableStack();
  try {
    return await startWith(resources, controllers);
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}

async function startWith(
  resources: AsyncDisposableStack,
  controllers: readonly string[],
): Promise<ApiServer> {
  const folder = resources.use(await mkdtempDisposable(join(tmpdir(), 'holdfast-api-'))).path;
  const write = async (name: string, text: string): Promise<string> => {
    await writeFile(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const port = await freePort();
  const { certificate, key } = await makeCertificate('kube-apiserver', { names: 'IP:127.0.0.1' });
  const server = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': btoa(certificate) };
  const adminToken = randomUUID();
  const kubeconfig = await write('kubeconfig', kubeconfigText(server, adminToken));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const signingKey = await write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }));
  await mkdir(join(folder, 'log'));
  const flags = [
    `--etcd-servers=${await startEtcd(resources, folder)}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    // The Service `kubernetes` may not have a loopback address as its endpoint.
    '--endpoint-reconciler-type=none',
    `--secure-port=${port}`,
    `--tls-cert-file=${await write('server.crt', certificate)}`,
    `--tls-private-key-file=${await write('server.key', key)}`,
    `--token-auth-file=${await write('tokens.csv', `${adminToken},admin,admin,system:masters\n`)}`,
    '--authorization-mode=RBAC',
    '--service-account-issuer=https://kubernetes.default.svc.cluster.local',
    `--service-account-key-file=${signingKey}`,
    `--service-account-signing-key-file=${signingKey}`,
    '--service-cluster-ip-range=10.97.0.0/16',
    `--audit-policy-file=${await write('audit-policy.json', JSON.stringify(AUDIT_POLICY))}`,
    `--audit-log-path=${join(folder, 'log', 'audit.log')}`,
  ];

  const cluster = clusterAt(kubeconfig, () => resources.disposeAsync());
  let daemons = new AsyncDisposableStack();
  const stop = (): Promise<void> => daemons.disposeAsync();
  const start = async (): Promise<void> => {
    daemons = new AsyncDisposableStack();
    daemons.use(startDaemon(program('kube-apiserver'), flags));
    await until('the API server is ready', READY_WITHIN, () =>
      cluster.kubectl(['get', '--raw=/readyz']).then(Boolean, () => false),
    );
    if (controllers.length === 0) return;
    const own = [`--kubeconfig=${kubeconfig}`, `--controllers=${controllers.join()}`];
    daemons.use(
      startDaemon(program('kube-controller-manager'), [...own, '--leader-elect=false', '--secure-port=0']),
    );
  };
  resources.defer(stop);
  await start();
  return {
    ...cluster,
    stopApiServer: stop,
    startApiServer: start,
    async kubeconfigOf(namespace, account) {
      const token = await cluster.kubectl(['create', 'token', account, `--namespace=${namespace}`]);
      return write(`${account}.kubeconfig`, kubeconfigText(server, token.trim(), namespace));
    },
  };
}

/** @returns its URL */
async function startEtcd(resources: AsyncDisposableStack, folder: string): Promise<string> {
  const clients = `http://127.0.0.1:${await freePort()}`;
  const peers = `http://127.0.0.1:${await freePort()}`;
  const flags = [
    `--data-dir=${join(folder, 'etcd')}`,
    '--unsafe-no-fsync',
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
    `--listen-peer-urls=${peers}`,
    `--initial-advertise-peer-urls=${peers}`,
    `--initial-cluster=default=${peers}`,
  ];
  resources.use(startDaemon(program('etcd'), flags));
  return clients;
}

function kubeconfigText(cluster: object, token: string, namespace = 'default'): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
    'current-context': 'test',
  });
}
