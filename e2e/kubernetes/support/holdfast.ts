/**
 * Installs Holdfast on the test cluster through its chart. Tests work in their own
 * namespaces, which enforce the restricted Pod Security Standard.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename, dirname, join } from 'node:path';
import { KubeClient, type KubeObject } from '@holdfast/kube';
import { kubeconfigConnection } from '@holdfast/kube/config';
import type { Manifest } from '@holdfast/kubernetes/testing';
import { cacheFolder, repository } from '../../../test/cluster/run-script.ts';
import { buildImages, startCluster, type TestCluster } from './cluster.ts';
import { removeNamespace } from './remove-namespace.ts';

/** Where the controller is. */
export const CONTROLLER_NAMESPACE = 'holdfast-system';
/** Any one command of Helm, whatever it waits for itself. */
const helmMs = 400_000;

/** What makes the charts use the images of this working copy. */
const IMAGE = { repository: 'localhost/holdfast', tag: 'test', pullPolicy: 'Never' };
const CONTROLLER_VALUES = {
  image: IMAGE,
  databaseImage: { repository: 'localhost/holdfast-database', tag: 'test' },
};
/** For `global.holdfast` of the chart `app`. */
export const APP_CHART_IMAGE: object = IMAGE;

export interface Holdfast extends AsyncDisposable {
  readonly cluster: TestCluster;
  /** Tells the images' content from any other. */
  readonly build: string;
  /** With an administrator's rights. */
  readonly client: KubeClient;
  /** The address at which pods reach this machine. */
  readonly host: string;
  /** Makes a namespace. Disposing removes it with all that is in it. */
  namespace(name: string): Promise<TestNamespace>;
  helm(version: HelmVersion, args: readonly string[], values?: object): Promise<HelmResult>;
}

export interface TestNamespace extends AsyncDisposable {
  readonly name: string;
}

export type HelmVersion = 'helm3' | 'helm4';

export interface HelmResult {
  readonly code: number;
  /** Its stdout and stderr, interleaved. */
  readonly output: string;
}

export interface HoldfastOptions {
  readonly nodes?: number;
  readonly isCloud?: boolean | undefined;
  /** HOLDFAST_CLUSTER_… settings, for a cluster of the test's own. */
  readonly env?: Readonly<Record<string, string>>;
}

/** The test cluster with Holdfast on it; both are taken as they are if they are there. */
export async function startHoldfast({ nodes = 2, isCloud, env }: HoldfastOptions = {}): Promise<Holdfast> {
  const images = await buildImages();
  const cluster = await startCluster({ nodes, images, isCloud, ...(env === undefined ? {} : { env }) });
  try {
    return await installOn(cluster);
  } catch (error) {
    await cluster.end();
    throw error;
  }
}

/** Installs Holdfast on a cluster that has the images of this working copy. Disposing of it ends the cluster. */
export async function installOn(cluster: TestCluster): Promise<Holdfast> {
  const holdfast = await connectTo(cluster, basename(dirname((await buildImages()).holdfast)));
  await install(holdfast);
  return holdfast;
}

export interface Installation {
  /** Folder of the chart, instead of that of this working copy. */
  readonly chart?: string;
  /** Laid over the values that name the images. */
  readonly values?: object;
}

/** Brings the installation up to a chart. Changes nothing of one that is as it should be. */
export async function install(holdfast: Holdfast, { chart, values }: Installation = {}): Promise<void> {
  const args = ['upgrade', '--install', 'holdfast', chart ?? 'charts/holdfast', '--wait', '--timeout=120s'];
  const where = [`--namespace=${CONTROLLER_NAMESPACE}`, '--create-namespace'];
  const { code, output } = await holdfast.helm('helm4', [...args, ...where], {
    ...CONTROLLER_VALUES,
    // An image of the same name with other content is not a change to Kubernetes.
    podAnnotations: { 'holdfast.dev/test-build': holdfast.build },
    ...values,
  });
  if (code !== 0) throw new Error(`Holdfast could not be installed: ${output}`);
}

/** Returns the same helpers without installing anything. */
export async function connectTo(cluster: TestCluster, build = ''): Promise<Holdfast> {
  const connection = await kubeconfigConnection({ env: { KUBECONFIG: cluster.kubeconfig } });
  const client = new KubeClient(connection, { userAgent: 'holdfast-tests', manager: 'holdfast-tests' });
  return {
    cluster,
    build,
    client,
    host: new URL(client.server).hostname,
    namespace: (name) => makeNamespace(cluster, client, name),
    helm: (version, args, values) => runHelm({ version, args, values, kubeconfig: cluster.kubeconfig }),
    [Symbol.asyncDispose]: async () => {
      client.close();
      await cluster.end();
    },
  };
}

async function makeNamespace(cluster: TestCluster, client: KubeClient, name: string): Promise<TestNamespace> {
  const remove = (): Promise<void> => removeNamespace(cluster, name);
  // A run that was killed may have left it behind.
  await remove();
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  const object: Manifest = { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } };
  await client.create<KubeObject>(object);
  return { name, [Symbol.asyncDispose]: remove };
}

interface HelmRun {
  readonly version: HelmVersion;
  readonly args: readonly string[];
  readonly values: object | undefined;
  readonly kubeconfig: string;
}

/** Beside it the test goes on: it may put load on what is upgraded. */
async function runHelm({ version, args, values, kubeconfig }: HelmRun): Promise<HelmResult> {
  const given = values === undefined ? [] : ['--values', '-'];
  const child = spawn(join(cacheFolder(process.env), version), [...args, ...given], {
    cwd: repository,
    env: { ...process.env, KUBECONFIG: kubeconfig },
    stdio: 'pipe',
    timeout: helmMs,
    killSignal: 'SIGKILL',
  });
  const output: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => output.push(text));
  child.stdin.on('error', () => undefined).end(values === undefined ? '' : JSON.stringify(values));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code: code ?? -1, output: output.join('') };
}
