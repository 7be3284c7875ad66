import assert from 'node:assert/strict';
import { test } from 'node:test';
import { appFromData } from '../../../app/parse.ts';
import { valueAt } from '../../../base/raw-value.ts';
import { isIsolatedByDefault } from '../state/config-map-state-store.ts';
import { networkPolicies } from './network-policies.ts';

const web = { image: 'web:1' };
const policiesOf = (more: object, isNew = true) =>
  networkPolicies(appFromData({ name: 'shop', services: { web }, ...more }), {
    namespace: 'team',
    isIsolatedByDefault: isNew,
  }).map(({ manifest }) => manifest);
const namesOf = (more: object, isNew = true) => policiesOf(more, isNew).map(({ metadata }) => metadata.name);

test('a new application gets policies unless it declines, and an older one only if it asks', () => {
  const all = ['shop.router', 'shop.services', 'shop.deny'];
  assert.deepEqual(namesOf({}), all);
  assert.deepEqual(namesOf({ networkPolicy: { enabled: false } }), []);
  assert.deepEqual(namesOf({}, false), []);
  assert.deepEqual(namesOf({ networkPolicy: { enabled: true } }, false), all);
});

test('an application is older if its state lacks the entry that this release writes', () => {
  const state = (data: Record<string, string>) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'shop-holdfast' },
    data,
  });
  assert.equal(isIsolatedByDefault(undefined), true);
  assert.equal(isIsolatedByDefault(state({ inForce: '{}', isolated: 'true' })), true);
  assert.equal(isIsolatedByDefault(state({ inForce: '{}' })), false);
});

test('another port or another service changes no policy, so a release never cuts off the previous one', () => {
  const database = { topology: 'single' };
  const later = { services: { api: { ...web, port: 3000 } }, database: { topology: 'galera' } };
  assert.deepEqual(policiesOf(later), policiesOf({ database }));
});

test('only the routers and published ports are open to everyone', () => {
  const ports = { ssh: { port: 22, publish: 2222 }, admin: { port: 81 } };
  const open = policiesOf({ services: { web: { ...web, ports } }, database: { topology: 'single' } })
    .flatMap(
      (policy) => (valueAt(policy, 'spec', 'ingress') ?? []) as { from?: []; ports: { port: unknown }[] }[],
    )
    .filter(({ from = [] }) => from.length === 0);
  assert.deepEqual(
    open.flatMap((rule) => rule.ports.map(({ port }) => port)),
    [8080, 8443, 'ssh'],
  );
});
