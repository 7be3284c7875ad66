/**
 * Seeded lives on a cluster, which three files in `test/kubernetes/` share, so that two can run at once. By default the lives together
 * have every event once. To repeat a single life, add the number from its name as HOLDFAST_LIFE.
 */
import { test } from 'node:test';
import { randomFrom } from '../support/random.ts';
import { CLUSTER_APPLICATIONS, nameOf, type Application } from './applications.ts';
import { dealEvents, live } from './life.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const decks = Number(process.env['HOLDFAST_LIFE_DECKS'] ?? 1);
const only = process.env['HOLDFAST_LIFE']?.split(',').map(Number);

export function testLivesOnCluster(share: Application['platform'] | 'upgrade'): void {
  const dealt = dealEvents(CLUSTER_APPLICATIONS, decks, randomFrom(seed));
  for (const [index, application] of CLUSTER_APPLICATIONS.entries())
    if ((application.upgrade ? 'upgrade' : application.platform) === share && (only?.includes(index) ?? true))
      test(`life ${index} on a cluster (seed ${seed}): ${nameOf(application)}`, async (t) => {
        t.diagnostic((await live({ application, events: dealt[index] ?? [], seed })).join(', '));
      });
}
