/** Measures Holdfast's own containers on a cluster, at rest and under load. Their requests are chosen by these figures. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { RESOURCE_TYPES } from '@holdfast/kube';
import type { Pod } from '@holdfast/kubernetes/drills';
import { Community } from '../e2e/kubernetes/support/community.ts';
import { migrationsWithMembers } from '../e2e/kubernetes/support/example.ts';
import { CONTROLLER_NAMESPACE, startHoldfast } from '../e2e/kubernetes/support/holdfast.ts';
import { crew, startLoad } from '../e2e/kubernetes/support/members.ts';
import { processesOf } from '../e2e/kubernetes/support/pod-processes.ts';
import type { Bench } from './bench.ts';
import type { Measurement } from './measurement.ts';
import { OWN_CLUSTER } from './own-cluster.ts';
import { anonymousMegabytes, cpuSeconds } from './process-cost.ts';

const SETTLE_MS = 20_000;
const WINDOW_SECONDS = 20;

/** The pids of a kind of container, for each pod that has one. */
type Containers = ReadonlyMap<string, readonly (readonly number[])[]>;

export const pods: Bench = {
  title: "Holdfast's containers for the example with replication, at rest and at 200 requests/s",
  async run(progress) {
    execFileSync(join(import.meta.dirname, '..', 'test', 'cluster', 'prepare'), { stdio: 'ignore' });
    await using holdfast = await startHoldfast({ env: OWN_CLUSTER });
    await using app = await Community.in(holdfast, 'bench', await migrationsWithMembers());
    await app.apply(({ database }) => Object.assign(database, { topology: 'replication' }));
    await app.quiet();
    const controllers = await holdfast.client.list<Pod>(RESOURCE_TYPES.Pod, {
      namespace: CONTROLLER_NAMESPACE,
    });
    const containers: Containers = new Map([
      ['controller', await pidsOf(controllers.items)],
      ['router', await pidsOf(await app.pods('router'))],
      ['database', await pidsOf(await app.pods('database'))],
      ['ledger', await pidsOf(await app.pods('ledger'))],
      ['drain', await pidsOf(await app.pods('login'), ' sidecar')],
    ]);
    progress('at rest');
    await delay(SETTLE_MS);
    const atRest = await measure('rest', containers);
    progress('under load');
    const load = await startLoad(await app.url(), crew(0));
    try {
      return [...atRest, ...(await measure('load', containers))];
    } finally {
      await load.end();
    }
  },
};

function pidsOf(found: readonly Pod[], word?: string): Promise<number[][]> {
  return Promise.all(found.map(async (pod) => (await processesOf(pod, word)).map(({ pid }) => pid)));
}

async function measure(phase: string, containers: Containers): Promise<Measurement[]> {
  const figures = [...containers].map(async ([name, each]) => {
    const costs = await Promise.all(each.map(costOf));
    return (['memory', 'cpu'] as const).map((field) => ({
      name: `pods.${phase}.${name}.${field}`,
      value: Math.max(...costs.map((cost) => cost[field])),
      unit: field === 'memory' ? 'MB' : 'millicores',
      about: `the largest of ${costs.map((cost) => cost[field].toFixed(0)).join(', ')}`,
    }));
  });
  return (await Promise.all(figures)).flat();
}

/** The memory leaves out mapped files, which the containers of a node share and the kernel can reclaim. */
async function costOf(pids: readonly number[]): Promise<{ readonly memory: number; readonly cpu: number }> {
  const sum = (read: (pid: number) => number): number => pids.reduce((all, pid) => all + read(pid), 0);
  const start = performance.now();
  const before = sum(cpuSeconds);
  let memory = 0;
  for (let second = 0; second < WINDOW_SECONDS; second++) {
    await delay(1000);
    memory = Math.max(memory, sum(anonymousMegabytes));
  }
  return { memory, cpu: (1e6 * (sum(cpuSeconds) - before)) / (performance.now() - start) };
}
