/**
 * Measures write latency on a three-node cluster with replication, with Galera and through the proxy. The baseline is a
 * single server.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { PORTS, type Pod } from '@holdfast/kubernetes/drills';
import { startHoldfast } from '../e2e/kubernetes/support/holdfast.ts';
import { ReplicatedApp } from '../e2e/kubernetes/support/replicated-app.ts';
import type { Bench } from './bench.ts';
import type { Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { writeCosts } from './write-cost.ts';

const SERVERS = 3;

export const databaseCluster: Bench = {
  title: 'write latency of replication, Galera and the proxy on three nodes',
  async run(progress) {
    execFileSync(join(import.meta.dirname, '..', 'test', 'cluster', 'prepare'), { stdio: 'ignore' });
    await using holdfast = await startHoldfast({ nodes: SERVERS, env: OWN_CLUSTER });
    await using alone = await ReplicatedApp.start(holdfast, 'single');
    const single = await urlAt(alone, (await alone.pods())[0], PORTS.database);
    await using app = await ReplicatedApp.start(holdfast);
    const measurements: Measurement[] = [];
    for (const topology of ['replication', 'galera']) {
      await app.apply({ topology, instances: SERVERS });
      await app.ready();
      await app.well(SERVERS);
      progress(`${topology} runs`);
      const pod = await app.primary();
      // Most clients reach the proxy of a pod other than the primary's.
      const other = (await app.pods()).find(({ metadata }) => metadata.uid !== pod.metadata.uid);
      const primary = await urlAt(app, pod, PORTS.member);
      const proxy = await urlAt(app, other, PORTS.database);
      measurements.push(...(await writeCosts(`cluster.${topology}`, { single, primary, proxy })));
    }
    return measurements;
  },
};

async function urlAt(app: ReplicatedApp, pod: Pod | undefined, port: number): Promise<string> {
  const address = pod?.status?.podIP;
  if (address === undefined) throw new Error('a pod of the database has no address');
  const url = new URL(await app.url());
  url.host = `${address}:${port}`;
  return url.href;
}
