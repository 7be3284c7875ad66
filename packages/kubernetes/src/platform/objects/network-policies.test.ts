import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LabelSelector } from 'kubernetes-types/meta/v1.js';
import type { NetworkPolicySpec } from 'kubernetes-types/networking/v1.js';
import { valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { networkPolicies } from './network-policies.ts';
import { renderedObjects } from './rendered-objects.ts';

const web = { image: 'web:1' };
const policiesOf = (more: object) =>
  networkPolicies(appFromData({ name: 'shop', services: { web }, ...more }), { namespace: 'team' }).map(
    ({ manifest }) => manifest,
  );
const namesOf = (more: object) => policiesOf(more).map(({ metadata }) => metadata.name);

test('an application gets policies unless it declines', () => {
  assert.deepEqual(namesOf({}), ['shop.router', 'shop.services', 'shop.deny']);
  assert.deepEqual(namesOf({ networkPolicy: { enabled: false } }), []);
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
    [8080, 8090, 8443, 'ssh'],
  );
});

test("the SQL proxies' metrics are open to the monitoring namespaces only", () => {
  const networkPolicy = { monitoringNamespaces: ['watching'] };
  const rules = policiesOf({ database: { topology: 'single' }, networkPolicy })
    .flatMap((policy) => (valueAt(policy, 'spec') as NetworkPolicySpec).ingress ?? [])
    .filter(({ ports }) => ports?.some(({ port }) => port === 23_380));
  assert.deepEqual(
    rules.map(({ from }) => from),
    [[{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'watching' } } }]],
  );
});

function selects(
  { matchLabels = {}, matchExpressions = [] }: LabelSelector,
  labels: Record<string, string>,
): boolean {
  return (
    Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(
      ({ key, operator, values }) =>
        (values?.includes(labels[key] ?? '') ?? key in labels) !== operator.includes('Not'),
    )
  );
}

test('a service without an account, and its jobs, reach neither the database nor the ledger, but its migrations do', () => {
  const app = appFromData({
    name: 'shop',
    services: { web, cache: { ...web, databaseAccount: false } },
    routes: { '/': 'web' },
    jobs: { trim: { service: 'cache', command: 'trim', schedule: '0 0 * * *' } },
    database: { topology: 'single' },
    ledger: { store: 'database' },
    migrations: { run: 'migrate', service: 'cache' },
  });
  const images = { holdfast: 'holdfast', database: 'database', pullPolicy: 'IfNotPresent' } as const;
  const objects = renderedObjects(app, { namespace: 'team', images });
  const pods = objects.flatMap((object): Record<string, string>[] => {
    const spec = valueAt(object, 'spec', 'jobTemplate', 'spec') ?? valueAt(object, 'spec');
    const labels = valueAt(spec, 'template', 'metadata', 'labels');
    return labels === undefined ? [] : [labels as Record<string, string>];
  });
  const reaching = (part: string, port: number): unknown[] => {
    const policy = objects.find(({ metadata }) => metadata.name === `shop.${part}`);
    const peers = ((valueAt(policy, 'spec') as NetworkPolicySpec).ingress ?? []).flatMap(
      ({ from = [], ports = [] }) => (ports.some((one) => one.port === port) ? from : []),
    );
    return pods
      .filter((labels) => peers.some(({ podSelector = {} }) => selects(podSelector, labels)))
      .map((labels) => labels['app.kubernetes.io/name']);
  };
  assert.deepEqual(reaching('database', 3306), ['database', 'ledger', 'web', 'migrations']);
  for (const port of [3307, 8081])
    assert.deepEqual(reaching('database', port), ['database', 'web', 'migrations']);
  assert.deepEqual(reaching('ledger', 8082), ['ledger', 'web']);
});
