/** A seeded life on a cluster. Each has a file of its own in `test/kubernetes/`, so that two can run at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomFrom } from '../support/random.ts';
import { CLUSTER_APPLICATIONS, nameOf } from './applications.ts';
import { EVENTS } from './events.ts';
import { live, shuffledEvents } from './life.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
/** By default, the lives together have every event once. */
const length = Number(
  process.env['HOLDFAST_CLUSTER_LIFE_EVENTS'] ??
    Math.ceil(Object.keys(EVENTS).length / CLUSTER_APPLICATIONS.length),
);

export function testLifeOnCluster(index: number): void {
  const application = CLUSTER_APPLICATIONS[index] ?? assert.fail();
  const deck = shuffledEvents(randomFrom(seed));
  const events = Array.from({ length: (index + 1) * length }, () => deck.next().value).slice(-length);
  test(`a life cycle on a cluster (seed ${seed}): ${nameOf(application)}`, async (t) => {
    t.diagnostic((await live({ application, events, seed })).join(', '));
  });
}
