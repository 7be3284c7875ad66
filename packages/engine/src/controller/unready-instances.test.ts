import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '@holdfast/spec/parse';
import type { InstanceObservation, Observation } from '../platform/observation.ts';
import { sampleInstance, sampleObservation } from '../../test/sample-observations.ts';
import type { Desired } from './desired.ts';
import { unreadyInstances } from './unready-instances.ts';

const app = appFromData({ name: 'shop', services: { web: { image: 'web:1', health: { start: '2m' } } } });
const ACTIVE = { app, templates: { web: 't1' }, structure: 's' };
const NOW = 120_000;
const HANGS = sampleInstance('web-1', { template: 't1', state: 'unready', problem: '/ready hangs' });

function named(
  instance: Partial<InstanceObservation>,
  observed: Partial<Observation> = {},
  desired: Partial<Desired> = {},
): string | undefined {
  const seen = sampleObservation({ now: NOW, instances: [{ ...HANGS, ...instance }], ...observed });
  return unreadyInstances({ latest: ACTIVE, active: ACTIVE, accepted: ACTIVE, scale: {}, ...desired }, seen);
}

test('an instance that has been unready or crashing for health.start is named with its cause', () => {
  assert.equal(named({}), 'web-1 has not been ready since 1970-01-01T00:00:00.000Z: /ready hangs');
  assert.equal(named({ state: 'starting' }), named({}));
  assert.equal(named({ since: 1 }), undefined);
  assert.equal(named({ state: 'starting', waitsForCluster: true }), undefined);
});

test('it is not blamed for time without a database', () => {
  assert.equal(named({}, { database: { state: 'unready' } }), undefined);
  assert.equal(named({}, { database: { state: 'ready', readySince: 1 } }), undefined);
  assert.equal(named({}, { database: { state: 'ready', readySince: 0 } }), named({}));
});

test('it does not fail the release or restart that may fix it', () => {
  assert.equal(named({}, {}, { latest: { ...ACTIVE } }), undefined);
  assert.equal(named({ template: 't0' }), undefined);
  const instances = [HANGS, { ...HANGS, service: 'api', startedAt: NOW - 1 }];
  assert.equal(named({}, { instances }, { accepted: { ...ACTIVE } }), undefined);
  assert.equal(named({}, { instances }), named({}));
});
