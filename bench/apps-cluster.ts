/**
 * The test cluster's control plane with stand-ins for its nodes, copies of the example as Apps, and the controller as a
 * local process with the chart's service account.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { KubeClient } from '@holdfast/kube';
import { kubeconfigConnection } from '@holdfast/kube/config';
import { exampleSpec } from '@holdfast/kubernetes/testing/charts/ci-values';
import { cacheFolder, repository } from '../test/cluster/run-script.ts';
import { startCluster, type TestCluster } from '../e2e/kubernetes/support/cluster.ts';
import { CONTROLLER_NAMESPACE } from '../e2e/kubernetes/support/holdfast.ts';
import { freePort } from '@holdfast/testing/free-port';
import { program } from '@holdfast/testing/programs';
import { OWN_CLUSTER } from './own-cluster.ts';
import { StandInNodes } from './stand-in-nodes.ts';
import { untilEstablished } from '../test/cluster/established.ts';

const run = promisify(execFile);
const NAME = 'community';

export interface AppsCluster extends AsyncDisposable {
  readonly cluster: TestCluster;
  /** Creates the Apps with these numbers, each in a namespace of its own. `to` is exclusive. */
  addApps(from: number, to: number): Promise<void>;
}

export async function appsCluster(onError: (error: unknown) => void): Promise<AppsCluster> {
  await using started = new AsyncDisposableStack();
  const env = { ...OWN_CLUSTER, HOLDFAST_CLUSTER_METRICS: '0', HOLDFAST_CLUSTER_TIMING: 'stock' };
  const cluster = started.use(await startCluster({ nodes: 0, env }));
  // The route belongs to the cluster's bridge, and is removed with it.
  const network = OWN_CLUSTER.HOLDFAST_CLUSTER_PODS;
  await run('ip', [
    'route',
    'add',
    'local',
    `${network}.0.0/16`,
    'dev',
    `${OWN_CLUSTER.HOLDFAST_CLUSTER_NAME}0`,
  ]);
  const connection = await kubeconfigConnection({ env: { KUBECONFIG: cluster.kubeconfig } });
  const client = new KubeClient(connection, { userAgent: 'holdfast-bench', manager: 'holdfast-bench' });
  started.defer(() => client.close());
  await started.use(new StandInNodes(client, network, onError)).join();
  await installChart(cluster);
  const all = started.move();
  return {
    cluster,
    async addApps(from, to) {
      for (let n = from; n < to; n += 1) await addApp(client, namespaceOf(n));
    },
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  };
}

const namespaceOf = (n: number): string => `app-${n}`;

/** The chart's own pods never run. It is installed for the definition of App and for the controller's permissions. */
async function installChart(cluster: TestCluster): Promise<void> {
  const where = [`--namespace=${CONTROLLER_NAMESPACE}`, `--kubeconfig=${cluster.kubeconfig}`];
  const chart = join(repository, 'charts/holdfast');
  await run(join(cacheFolder(process.env), 'helm4'), [
    'install',
    'holdfast',
    chart,
    '--create-namespace',
    ...where,
  ]);
  await untilEstablished(cluster);
  const token = await cluster.kubectl(['create', 'token', 'holdfast', `--namespace=${CONTROLLER_NAMESPACE}`]);
  const file = beside(cluster, 'controller.kubeconfig');
  const config = JSON.parse(
    await cluster.kubectl(['config', 'view', '--flatten', '--output=json']),
  ) as Kubeconfig;
  const contexts = [
    {
      name: 'own',
      context: { cluster: config.clusters[0]?.name, user: 'own', namespace: CONTROLLER_NAMESPACE },
    },
  ];
  const users = [{ name: 'own', user: { token: token.trim() } }];
  await writeFile(file, JSON.stringify({ ...config, contexts, users, 'current-context': 'own' }), {
    mode: 0o600,
  });
}

interface Kubeconfig {
  readonly clusters: readonly { readonly name: string }[];
}

/** The cluster's folder is removed with it. */
function beside({ kubeconfig }: TestCluster, name: string): string {
  return join(dirname(kubeconfig), name);
}

/** The example without its autoscaler, which would have no metrics. */
async function addApp(client: KubeClient, namespace: string): Promise<void> {
  const spec = exampleSpec() as { services: { community: { instances: object } } };
  spec.services.community.instances = { min: 2 };
  await client.create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
  await client.create({
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'App',
    metadata: { name: NAME, namespace },
    spec,
  });
}

/** Returns the allocator's variables from the chart's Deployment, so that the process uses memory as it does in a pod. */
async function mallocSettings(cluster: TestCluster): Promise<Record<string, string | undefined>> {
  const args = ['get', 'deployment/holdfast', `--namespace=${CONTROLLER_NAMESPACE}`];
  const text = await cluster.kubectl([...args, '--output=jsonpath={.spec.template.spec.containers[0].env}']);
  const variables = JSON.parse(text) as readonly { readonly name: string; readonly value?: string }[];
  return Object.fromEntries(
    variables.filter(({ name }) => name.startsWith('MALLOC_')).map(({ name, value }) => [name, value]),
  );
}

export class LocalController implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #port: number;
  /** The Apps below this number have been seen to be ready. */
  #ready = 0;

  private constructor(child: ChildProcess, port: number) {
    this.#child = child;
    this.#port = port;
  }

  static async start(cluster: TestCluster): Promise<LocalController> {
    const port = await freePort();
    const log = openSync(beside(cluster, 'log/holdfast.log'), 'a');
    const env = {
      HOME: process.env['HOME'],
      ...(await mallocSettings(cluster)),
      KUBECONFIG: beside(cluster, 'controller.kubeconfig'),
      // With a node of its own, it probes the others.
      NODE_NAME: 'controller',
      HOLDFAST_HEALTH_PORT: String(port),
      HOLDFAST_IMAGE: 'localhost/holdfast:test',
      HOLDFAST_DATABASE_IMAGE: 'localhost/holdfast-database:test',
    };
    const child = spawn(process.execPath, [program, 'controller', '--cluster'], {
      env,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    return new LocalController(child, port);
  }

  get pid(): number {
    return this.#child.pid ?? NaN;
  }

  /**
   * Returns whether this process has reconciled the first `count` Apps and found them ready. Their stored status cannot
   * tell that, because the previous controller wrote it.
   */
  async hasReconciled(count: number): Promise<boolean> {
    if (this.#child.exitCode !== null) throw new Error(`the controller exited with ${this.#child.exitCode}`);
    for (; this.#ready < count; this.#ready += 1) {
      const url = `http://127.0.0.1:${this.#port}/metrics?app=${namespaceOf(this.#ready)}/${NAME}`;
      const metrics = await fetch(url).then(
        (response) => response.text(),
        () => '',
      );
      if (!metrics.includes('holdfast_app_state{state="ready"} 1')) return false;
    }
    return true;
  }

  /** It releases its lease, as in a rolling upgrade. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill('SIGTERM')) await once(this.#child, 'exit');
  }
}
