/**
 * Seeded lives on a cluster, each of which is a scenario of the journey `life-cycle` or `cloud`. By default the lives
 * together have every event once.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sharedCluster } from '../support/journey.ts';
import { randomFrom } from '@holdfast/testing/random';
import { CLUSTER_APPLICATIONS, nameOf } from '../../machine/life-cycle/applications.ts';
import { dealEvents, live, type Life } from '../../machine/life-cycle/life.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const decks = Number(process.env['HOLDFAST_LIFE_DECKS'] ?? 1);

/**
 * @param index of the application in `CLUSTER_APPLICATIONS`
 * @param first the events that come before those that the seed deals
 */
export function testLifeOnCluster(index: number, first: Life['events'] = []): void {
  const application = CLUSTER_APPLICATIONS[index] ?? assert.fail(`there is no life ${index}`);
  const events = [...first, ...(dealEvents(CLUSTER_APPLICATIONS, decks, randomFrom(seed))[index] ?? [])];
  test(`life ${index} on a cluster (seed ${seed}): ${nameOf(application)}`, async (t) => {
    // It loses nodes and gets others, and the next life expects those of a new cloud.
    if (application.isOnCloud) t.after(() => sharedCluster.end());
    t.diagnostic((await live({ application, events, seed })).join(', '));
  });
}
