/**
 * The test clusters that the files of one run share. Each file gets a cluster to itself, so that many files run in
 * parallel. A cluster starts with its first file and stops with the run, however that ends. With HOLDFAST_CONTEXT=NAME
 * only that kubectl context's cluster is used.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { clusterFolder } from '../cluster/run-script.ts';

type Settings = Readonly<Record<string, string>>;

export interface HeldClusters extends AsyncDisposable {
  /** How many files may run at once. */
  readonly count: number;
  /** Tells the tests which clusters to use. */
  readonly env: Settings;
}

/** The first cluster uses the environment's settings, see test/cluster/README.md. */
const CLUSTERS: readonly Settings[] = [
  {},
  {
    HOLDFAST_CLUSTER_NAME: 'holdfast2',
    HOLDFAST_CLUSTER_RUN: '/run/holdfast-cluster2',
    HOLDFAST_CLUSTER_NET: '10.80.0',
    HOLDFAST_CLUSTER_PODS: '10.232',
    HOLDFAST_CLUSTER_SERVICES: '10.102',
  },
];

/** @param most the maximum number of clusters; with custom settings there is only the one that they describe */
export async function holdClusters(env: NodeJS.ProcessEnv, most: number): Promise<HeldClusters> {
  if (env['HOLDFAST_CONTEXT'] !== undefined)
    return { count: 1, env: {}, [Symbol.asyncDispose]: () => Promise.resolve() };
  const pool = CLUSTERS.slice(0, env['HOLDFAST_CLUSTER_NAME'] === undefined ? most : 1);
  const owners = await Promise.all(pool.map((settings) => hold({ ...env, ...settings })));
  return {
    count: pool.length,
    env: { HOLDFAST_CLUSTER_POOL: JSON.stringify(pool) },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(owners.map(release));
    },
  };
}

/**
 * Starts the cluster's owner, which stops the cluster when its standard input closes, at the latest when this process
 * exits.
 */
async function hold(env: NodeJS.ProcessEnv): Promise<ChildProcess> {
  const owner = spawn(join(clusterFolder, 'cluster'), ['hold'], {
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const isHeld = once(owner.stdout, 'data').then(() => true);
  if (await Promise.race([isHeld, once(owner, 'exit').then(() => false)])) return owner;
  throw new Error('the test cluster could not be had: see the lines above');
}

async function release(owner: ChildProcess): Promise<void> {
  const ended = once(owner, 'exit');
  owner.stdin?.end();
  await ended;
}
