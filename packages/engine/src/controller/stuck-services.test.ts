import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import type { InstanceObservation, Observation, RolloutObservation } from '../platform/observation.ts';
import type { ResolvedApp } from '../platform/platform.ts';
import { sampleInstance, sampleObservation } from '../../test/sample-observations.ts';
import { LoadScaling } from './load-scaling.ts';
import { reconcile } from './reconcile.ts';

const APP = parseApp(
  'name: shop\nservices:\n  web: { image: web:1 }\n  pay: { image: pay:1 }\nroutes: { /: web }\n',
  'holdfast.yaml',
);
const NOW = 1_000_000;
const START = APP.services[0]?.health.start ?? 0;
const STUCK: RolloutObservation = { state: 'stuck', replicas: 2, problem: '0 of 2 ready' };

function instance(runsSince: number): InstanceObservation {
  return sampleInstance('web-1', { state: 'starting', template: '', runsSince });
}

/** What is said to be stuck of rollouts that are. */
async function stuckOf(isActive: boolean, over: Partial<Observation> = {}): Promise<string | undefined> {
  const prepared: ResolvedApp = { app: APP, templates: {}, structure: 's' };
  const observed = sampleObservation({ now: NOW, rollouts: { web: STUCK, pay: STUCK }, ...over });
  const { stuck } = await reconcile({
    scaling: new LoadScaling(),
    platform: {
      prepare: () => prepared,
      observe: () => Promise.resolve(observed),
      apply: () => Promise.resolve(),
      tables: () => ({}),
      history: () => [],
      confirm: () => Promise.resolve(),
    },
    store: {
      load: () => Promise.resolve({ ...(isActive ? { active: APP } : {}), scale: {}, restarts: {} }),
      save: () => Promise.resolve(),
    },
    latest: APP,
    mayAct: () => false,
    tell: () => undefined,
    done: () => undefined,
  });
  return stuck;
}

test('every service that does not become ready is named', async () => {
  assert.equal(await stuckOf(true), 'web: 0 of 2 ready; pay: 0 of 2 ready');
});

test('before any spec is active, instances wait for their migrations and are not stuck', async () => {
  assert.equal(await stuckOf(false), undefined);
});

test('an instance that has waited for migrations gets its full start timeout', async () => {
  assert.equal(await stuckOf(true, { instances: [instance(NOW - START + 1)] }), 'pay: 0 of 2 ready');
  assert.equal(
    await stuckOf(true, { instances: [instance(NOW - START)] }),
    'web: 0 of 2 ready; pay: 0 of 2 ready',
  );
});
