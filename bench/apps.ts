/** Measures one Kubernetes controller with 10 and with 100 Apps: when they are created, after its restart, and at rest. */
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@holdfast/testing/until';
import { auditLog, isWrite } from '../e2e/kubernetes/support/audit.ts';
import type { TestCluster } from '../e2e/kubernetes/support/cluster.ts';
import { CONTROLLER_USER } from '../e2e/kubernetes/support/controllers.ts';
import { appsCluster, LocalController } from './apps-cluster.ts';
import type { Bench } from './bench.ts';
import type { Measurement } from './measurement.ts';
import { cpuSeconds, peakMegabytes } from './process-cost.ts';

const SIZES = [10, 100];
const READY_TIMEOUT_MS = 600_000;
/** The steps that follow readiness are over when the controller has written nothing for this many ms. */
const QUIET_MS = 3_000;
const IDLE_MS = 10_000;
const GOAL = { seconds: 60, megabytes: 200, idle: 5 };

export const apps: Bench = {
  title: 'one Kubernetes controller with 10 and 100 Apps, whose pods are stand-ins',
  async run(progress) {
    await using own = await appsCluster((error) => progress(`stand-in nodes: ${String(error)}`));
    const found: Measurement[] = [];
    for (const [index, size] of SIZES.entries()) {
      progress(`${size} Apps are created`);
      found.push(await creation(own.cluster, size, () => own.addApps(SIZES[index - 1] ?? 0, size)));
      progress('the controller restarts');
      found.push(...(await restart(own.cluster, size)));
    }
    return found;
  },
};

async function creation(cluster: TestCluster, size: number, add: () => Promise<void>): Promise<Measurement> {
  const began = performance.now();
  await using controller = await LocalController.start(cluster);
  await add();
  await until(`${size} Apps are ready`, READY_TIMEOUT_MS, () => controller.hasReconciled(size));
  const about = `peak while Apps are created; ready after ${Math.round((performance.now() - began) / 1000)} s`;
  await until('the controller has stopped writing', READY_TIMEOUT_MS, async () => {
    const since = Date.now();
    await delay(QUIET_MS);
    return (await writesSince(cluster, since)).length === 0;
  });
  return { name: `apps.${size}.create.memory`, value: peakMegabytes(controller.pid), unit: 'MB', about };
}

async function restart(cluster: TestCluster, size: number): Promise<Measurement[]> {
  const began = Date.now();
  await using controller = await LocalController.start(cluster);
  await until(`${size} Apps are reconciled`, READY_TIMEOUT_MS, () => controller.hasReconciled(size));
  const seconds = (Date.now() - began) / 1000;
  const cpu = cpuSeconds(controller.pid);
  await delay(IDLE_MS);
  const idle = (100 * (cpuSeconds(controller.pid) - cpu)) / (IDLE_MS / 1000);
  const writes = await writesSince(cluster, began);
  const measurements = [
    {
      name: 'restart.time',
      value: seconds,
      unit: 's',
      goal: GOAL.seconds,
      about: 'from its start until it has found every App ready',
    },
    {
      name: 'restart.memory',
      value: peakMegabytes(controller.pid),
      unit: 'MB',
      goal: GOAL.megabytes,
      about: 'peak resident memory',
    },
    {
      name: 'restart.writes',
      value: writes.length,
      unit: 'requests',
      goal: 0,
      about: ["all but its Lease's", ...new Set(writes)].join('; '),
    },
    {
      name: 'idle.cpu',
      value: idle,
      unit: '% of a core',
      goal: GOAL.idle,
      about: `over the next ${IDLE_MS / 1000} s`,
    },
  ];
  return measurements.map((one) => ({ ...one, name: `apps.${size}.${one.name}` }));
}

/** Returns the controller's writes from the API server's audit log. */
async function writesSince(cluster: TestCluster, since: number): Promise<string[]> {
  return (await auditLog(cluster))
    .filter(({ at, user, resource }) => at >= since && user === CONTROLLER_USER && resource !== 'leases')
    .filter(isWrite)
    .map(({ verb, resource }) => `${verb} ${resource}`);
}
