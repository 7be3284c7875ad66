/**
 * The Kubernetes cluster that a test runs on: its own on this machine or, with HOLDFAST_CONTEXT=NAME, that kubectl
 * context's. Its own cluster is always stopped, by `end()` or when this process dies.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ImageArchives } from '../../../test/cluster/images.ts';
import { cacheFolder, clusterFolder, runScript } from '../../../test/cluster/run-script.ts';
import { until } from '@holdfast/testing/until';

export {
  buildImages,
  buildReleaseImages,
  type ImageArchives,
  type ReleaseArchives,
} from '../../../test/cluster/images.ts';

export interface ClusterOptions {
  /** 0 to 9, named `node1` and so on. */
  readonly nodes: number;
  /** What every node has when the cluster is up. */
  readonly images?: ImageArchives;
  /** It behaves like a cloud's, as test/cluster/README.md describes. */
  readonly isCloud?: boolean | undefined;
  /** A cluster that is running is replaced, instead of repaired and reused. */
  readonly isFresh?: boolean;
  /** HOLDFAST_CLUSTER_… settings, see test/cluster/README.md. */
  readonly env?: Settings;
}

export interface TestCluster extends AsyncDisposable {
  /** Path of a kubeconfig file with an administrator's rights. */
  readonly kubeconfig: string;
  /** False on the cluster of HOLDFAST_CONTEXT, whose nodes, API server and images are not the tests' business. */
  readonly isOwn: boolean;
  /** Runs kubectl and gives its standard output; throws an Error with its standard error. */
  kubectl(args: readonly string[], stdin?: string): Promise<string>;
  /** Imports image archives into every node that is on. */
  load(archives: readonly string[]): Promise<void>;
  /** Powers the node off, without closing any connection. */
  killNode(node: number): Promise<void>;
  /** Power on; returns when the node is Ready. */
  reviveNode(node: number): Promise<void>;
  /** Boots one more node, which has only the images of the cluster's start. */
  addNode(node: number): Promise<void>;
  /** Powers the node off if it is on, and deletes it. */
  removeNode(node: number): Promise<void>;
  /** Runs a command in the node's namespaces. */
  enter(node: number, command: readonly string[]): Promise<void>;
  /** Unplugs the network cable. */
  partitionNode(node: number): Promise<void>;
  healNode(node: number): Promise<void>;
  /** Stops every process of the node. Its kernel still accepts connections. */
  freezeNode(node: number): Promise<void>;
  thawNode(node: number): Promise<void>;
  /** Makes this machine reach Services through the node. */
  routeServices(node: number): Promise<void>;
  /** Stops the kubelet. Its containers keep running, but their state is no longer reported. */
  stopKubelet(node: number): Promise<void>;
  /** Starts another one; returns when the node is Ready. */
  startKubelet(node: number): Promise<void>;
  /** With `CONTROL_NODES`, returns the nodes that lead etcd and Kubernetes' controllers. */
  leaders(): Promise<string[]>;
  /** Stops it with Kubernetes' own controllers, which don't go on without it. */
  stopApiServer(): Promise<void>;
  /** Returns when it is ready. */
  startApiServer(): Promise<void>;
  /** Destroys the cluster with its volumes and images, and starts an empty one at the same address. */
  replace(nodes: number): Promise<void>;
  /** Ends the cluster and removes every trace of it, unless somebody else holds it. */
  end(): Promise<void>;
}

/** The timeout of one script command. The longest is an `up` that imports the base images. */
const commandTimeoutMs = 300_000;

/** A file that asks for one node may get this many, which saves a new cluster for it. */
const USUAL_NODES = 2;

/** How long to wait until another test has released a shared cluster, in ms. */
const takeWithinMs = 1_800_000;

/**
 * Starts the cluster, or repairs and reuses the existing one. One process has a cluster at a time, and others wait.
 * When the runner holds the clusters (HOLDFAST_CLUSTER_POOL, HOLDFAST_CLUSTER_HELD), `end()` leaves them running.
 */
export async function startCluster(options: ClusterOptions): Promise<TestCluster> {
  const context = process.env['HOLDFAST_CONTEXT'];
  if (context !== undefined) return foreignCluster(context);
  const { bases = '', ...images } = options.images ?? {};
  const { settings, keeper } = await place(options.env ?? {});
  // A node that a cloud adds later needs the images too.
  const cloud = {
    HOLDFAST_CLUSTER_CLOUD: '1',
    HOLDFAST_CLUSTER_IMAGES: [bases, ...Object.values(images)].join(' '),
  };
  const env = {
    ...process.env,
    HOLDFAST_CLUSTER_IMAGES: bases,
    ...(options.isCloud && cloud),
    ...options.env,
    ...settings,
  };
  const cluster = ownCluster(env, keeper);
  try {
    // A node that an earlier file has added would take the pods that this one expects on its own nodes.
    const surplus = join(dirname(cluster.kubeconfig), `node${Math.max(options.nodes, USUAL_NODES) + 1}`);
    if (options.isFresh || existsSync(surplus)) await run(env, ['down']);
    await run(env, ['up', '--nodes', String(options.nodes)]);
    if (!options.isCloud) await cluster.load(Object.values(images));
    return cluster;
  } catch (error) {
    await cluster.end();
    throw error;
  }
}

type Settings = Readonly<Record<string, string>>;

interface Place {
  readonly settings: Settings;
  /** The process that holds the cluster's lock for this one. */
  readonly keeper: ChildProcess | undefined;
}

/** Which cluster it is. Whoever asks for one with a name of its own gets that, and no other. */
async function place(asked: Settings): Promise<Place> {
  const { HOLDFAST_CLUSTER_POOL: pool, HOLDFAST_CLUSTER_HELD: held } = process.env;
  const isNamed = asked['HOLDFAST_CLUSTER_NAME'] !== undefined;
  const isHeld = asked['HOLDFAST_CLUSTER_HELD'] ?? (isNamed ? undefined : held);
  if (isHeld === '1') return { settings: {}, keeper: undefined };
  if (isHeld === undefined && !isNamed && pool !== undefined)
    return oneOf(JSON.parse(pool) as readonly Settings[]);
  const keeper = await keep(join(clusterFolder, 'cluster'), ['hold'], { ...process.env, ...asked });
  if (keeper === undefined) throw new Error('the test cluster could not be had: see the lines above');
  return { settings: {}, keeper };
}

/** The first that no other process uses. */
async function oneOf(pool: readonly Settings[]): Promise<Place> {
  let found: Place | undefined;
  await until('one of the test clusters is free', takeWithinMs, async () => {
    for (const settings of pool) {
      const name = settings['HOLDFAST_CLUSTER_NAME'] ?? process.env['HOLDFAST_CLUSTER_NAME'] ?? 'holdfast';
      const file = join(cacheFolder(process.env), `${name}.user`);
      const hold = ['sh', '-c', 'echo taken; exec cat >/dev/null'];
      const keeper = await keep('flock', ['--nonblock', file, ...hold], process.env);
      if (keeper === undefined) continue;
      found = { settings, keeper };
      return true;
    }
    return false;
  });
  return found ?? { settings: {}, keeper: undefined };
}

/**
 * Starts a process that takes a lock, reports that, and releases it when its standard input closes, at the latest when
 * this process exits. It has its own session, so Ctrl-C does not reach it. Returns undefined if the lock is taken.
 */
async function keep(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<ChildProcess | undefined> {
  const keeper = spawn(program, args, { env, detached: true, stdio: ['pipe', 'pipe', 'inherit'] });
  const ready = once(keeper.stdout, 'data').then(() => true);
  const hasIt = await Promise.race([ready, once(keeper, 'close').then(() => false)]);
  return hasIt ? keeper : undefined;
}

function run(env: NodeJS.ProcessEnv, args: readonly string[], stdin?: string): Promise<string> {
  const options = { env, timeoutMs: commandTimeoutMs, ...(stdin === undefined ? {} : { stdin }) };
  return runScript(join(clusterFolder, 'cluster'), args, options);
}

function ownCluster(env: NodeJS.ProcessEnv, keeper: ChildProcess | undefined): TestCluster {
  const node =
    (command: string) =>
    async (node: number): Promise<void> => {
      await run(env, [command, String(node)]);
    };
  const end = async (): Promise<void> => {
    if (keeper === undefined || keeper.exitCode !== null || keeper.signalCode !== null) return;
    const ended = once(keeper, 'close');
    keeper.stdin?.end();
    await ended;
  };
  return {
    kubeconfig: join(env['HOLDFAST_CLUSTER_RUN'] ?? '/run/holdfast-cluster', 'kubeconfig'),
    isOwn: true,
    kubectl: (args, stdin) => run(env, ['kubectl', ...args], stdin),
    load: async (archives) => {
      await run(env, ['load', ...archives]);
    },
    killNode: node('kill-node'),
    reviveNode: node('revive-node'),
    addNode: node('add-node'),
    removeNode: node('remove-node'),
    enter: async (node, command) => {
      await run(env, ['enter', String(node), ...command]);
    },
    partitionNode: node('partition-node'),
    healNode: node('heal-node'),
    freezeNode: node('freeze-node'),
    thawNode: node('thaw-node'),
    routeServices: node('route-services'),
    stopKubelet: node('stop-kubelet'),
    startKubelet: node('start-kubelet'),
    leaders: async () => (await run(env, ['leaders'])).trim().split('\n'),
    stopApiServer: async () => {
      await run(env, ['stop-apiserver']);
    },
    startApiServer: async () => {
      await run(env, ['start-apiserver']);
    },
    async replace(nodes) {
      await run(env, ['down']);
      await run(env, ['up', '--nodes', String(nodes)]);
    },
    end,
    [Symbol.asyncDispose]: end,
  };
}

/** The cluster of a kubectl context; the images that tests use must be where its nodes find them. */
async function foreignCluster(context: string): Promise<TestCluster> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-context-'));
  const kubeconfig = join(folder, 'kubeconfig');
  const view = await runKubectl(['config', 'view', '--minify', '--flatten', '--context', context]);
  await writeFile(kubeconfig, view, { mode: 0o600 });
  return clusterAt(kubeconfig, () => rm(folder, { recursive: true, force: true }));
}

function runKubectl(args: readonly string[], stdin = ''): Promise<string> {
  const program = join(cacheFolder(process.env), 'kubectl');
  return runScript(program, args, { env: process.env, timeoutMs: commandTimeoutMs, stdin });
}

/** A cluster of which tests have only the API. */
export function clusterAt(kubeconfig: string, end: () => Promise<void>): TestCluster {
  const refuse = (): Promise<never> => Promise.reject(new Error('this needs a test cluster of its own'));
  return {
    kubeconfig,
    isOwn: false,
    kubectl: (args, stdin) => runKubectl(['--kubeconfig', kubeconfig, ...args], stdin),
    load: () => Promise.resolve(),
    killNode: refuse,
    reviveNode: refuse,
    addNode: refuse,
    removeNode: refuse,
    enter: refuse,
    partitionNode: refuse,
    healNode: refuse,
    freezeNode: refuse,
    thawNode: refuse,
    routeServices: refuse,
    stopKubelet: refuse,
    startKubelet: refuse,
    leaders: refuse,
    stopApiServer: refuse,
    startApiServer: refuse,
    replace: refuse,
    end,
    [Symbol.asyncDispose]: end,
  };
}
