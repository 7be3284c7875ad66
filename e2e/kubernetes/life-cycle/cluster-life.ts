/**
 * Seeded lives on a cluster, which several files in `e2e/kubernetes/` share, so that two can run at once. By default the lives together
 * have every event once. To repeat a single life, add the number from its name as HOLDFAST_LIFE.
 */
import { test } from 'node:test';
import { randomFrom } from '@holdfast/testing/random';
import { CLUSTER_APPLICATIONS, nameOf } from '../../machine/life-cycle/applications.ts';
import { dealEvents, live, type Life } from '../../machine/life-cycle/life.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const decks = Number(process.env['HOLDFAST_LIFE_DECKS'] ?? 1);
const only = process.env['HOLDFAST_LIFE']?.split(',').map(Number);

/**
 * @param index of the application in `CLUSTER_APPLICATIONS`
 * @param first the events that come before those that the seed deals
 */
export function testLifeOnCluster(index: number, first: Life['events'] = []): void {
  const application = CLUSTER_APPLICATIONS[index];
  if (application === undefined || only?.includes(index) === false) return;
  const events = [...first, ...(dealEvents(CLUSTER_APPLICATIONS, decks, randomFrom(seed))[index] ?? [])];
  test(`life ${index} on a cluster (seed ${seed}): ${nameOf(application)}`, async (t) => {
    t.diagnostic((await live({ application, events, seed })).join(', '));
  });
}
