import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { equallyWeighted } from '@holdfast/router/tables';
import { steadyTable } from '@holdfast/router/testing';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, NAMESPACE, prepared } from '../../../test/simulation/rendered.ts';
import { sampleInstance } from '@holdfast/engine/testing/sample-observations';
import { observeRouter, type RouterObservationInput } from './observe-router.ts';

const ACTIVE = prepared(appFromData(FULL));
const TABLE = steadyTable(undefined, 'login', equallyWeighted(['a']));

function seen(over: Partial<RouterObservationInput> = {}): ReturnType<typeof observeRouter> {
  const usual = {
    namespace: NAMESPACE,
    active: ACTIVE,
    tables: { login: TABLE },
    lastEpochs: { login: 1 },
  };
  return observeRouter({
    ...usual,
    deployment: undefined,
    pods: [],
    silent: new Set(),
    instances: [],
    ...over,
  });
}

function deployment(availableReplicas: number): NonNullable<RouterObservationInput['deployment']> {
  const metadata = { name: 'shop-router', creationTimestamp: '2026-01-01T00:00:00Z' };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: {}, status: { availableReplicas } };
}

test('the routers are ready as soon as one of them is', () => {
  assert.equal(seen().state, 'absent');
  assert.equal(seen({ deployment: deployment(0) }).state, 'starting');
  const { state, structure, url } = seen({ deployment: deployment(1) });
  assert.deepEqual([state, structure, url], ['ready', ACTIVE.structure, 'https://shop.example']);
});

test('they report the published table’s epoch, and stateless services have none', () => {
  const { backends } = seen();
  assert.deepEqual([backends['login']?.epoch, backends['pages']?.epoch], [1, undefined]);
});

test('after a table is lost, epochs that may have been published but not reported are skipped', () => {
  const { backends } = seen({ tables: {}, lastEpochs: { login: 7 } });
  assert.ok((backends['login']?.epoch ?? 0) > 50);
  assert.equal(
    seen({ tables: {}, lastEpochs: {} }).backends['login']?.epoch,
    undefined,
    'there never was one',
  );
});

test('they list each instance that was ever ready, with its user count if known', () => {
  const instance = (id: string, state: InstanceObservation['state'], users?: number): InstanceObservation =>
    sampleInstance(id, { service: 'login', state, ...(users === undefined ? {} : { users }) });
  const instances = [instance('a', 'ready'), instance('b', 'leaving', 3), instance('c', 'starting')];
  assert.deepEqual(
    seen({ instances }).backends['login']?.servers.map(({ name, up, draining, pins }) => [
      name,
      up,
      draining,
      pins,
    ]),
    [
      ['a', true, false, undefined],
      ['b', false, true, 3],
    ],
  );
});
