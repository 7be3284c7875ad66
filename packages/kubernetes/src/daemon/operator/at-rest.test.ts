import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedController } from '../../../test/simulation/simulated-controller.ts';
import { APP, Simulation } from '../../../test/simulation/simulation.ts';
import { ReconcileCache } from '../../platform/reconcile-cache.ts';

const DAY_MS = 86_400_000;

test('a controller that starts over a ready App writes nothing, then or later, until something changes', async () => {
  const cluster = new Simulation();
  cluster.release({ number: 1, kind: 'good', files: 1, more: true });
  await cluster.settle();
  assert.equal(cluster.condition('Ready')?.status, 'True');

  const { api, routers } = cluster;
  const computed = new ReconcileCache();
  const restarted = new SimulatedController({ api, routers, computed: () => computed }, APP);
  const writesAfter = async (ms: number): Promise<number> => {
    api.now += ms;
    restarted.catchUp();
    await restarted.round();
    return restarted.writes;
  };
  for (const ms of [0, 1_000, 300_000, DAY_MS, 400 * DAY_MS]) assert.equal(await writesAfter(ms), 0);

  cluster.lose('Service', `${APP}-login`);
  assert.ok((await writesAfter(0)) > 0);
});
