import assert from 'node:assert/strict';
import { test } from 'node:test';
import { valueAt } from '@holdfast/base';
import type { Manifest } from '../../src/platform/objects/manifest.ts';
import { rendered } from './rendered.ts';

const ONE = {
  name: 'shop',
  services: { web: { image: 'web' }, login: { image: 'login' } },
  routes: { '/': 'web', '/login': 'login' },
  database: { topology: 'replication' },
  migrations: { configMap: 'orders' },
};
const ADDED = {
  ...ONE,
  database: { ...ONE.database, additional: { Log_in: { migrations: { image: 'users' } } } },
};
const TWO = {
  ...ADDED,
  services: { ...ONE.services, login: { image: 'login', changesSchema: true, databases: ['Log_in'] } },
};

interface Container {
  readonly name: string;
  readonly env?: readonly {
    readonly valueFrom?: { readonly secretKeyRef?: { name: string; key: string } };
  }[];
}

function containersOf(object: Manifest | undefined): Container[] {
  const pod = valueAt(object, 'spec', 'template', 'spec');
  return ['initContainers', 'containers'].flatMap((key) => (valueAt(pod, key) ?? []) as Container[]);
}

function workload(objects: readonly Manifest[], name: string): Manifest | undefined {
  return objects.find(({ kind, metadata }) => kind === 'Deployment' && metadata.name === `shop-${name}`);
}

/** Returns the user and the database of each URL that an object's containers get. */
function loginsOf(objects: readonly Manifest[], object: Manifest | undefined): string[] {
  const references = containersOf(object).flatMap(({ env = [] }) =>
    env.flatMap((one) => one.valueFrom?.secretKeyRef ?? []),
  );
  const logins = references.flatMap(({ name, key }) => {
    const secret = objects.find(({ kind, metadata }) => kind === 'Secret' && metadata.name === name);
    const value = valueAt(secret, 'data', key);
    assert.ok(typeof value === 'string' || key.endsWith('.set'), `${name} lacks ${key}`);
    const url = URL.parse(Buffer.from(typeof value === 'string' ? value : '', 'base64').toString());
    return url === null ? [] : `${url.username} ${url.pathname}`;
  });
  return [...new Set(logins)].toSorted();
}

test('adding a database changes no pod and repeats no Job', () => {
  const pods = (objects: readonly Manifest[]) => objects.filter((object) => containersOf(object).length > 0);
  const after = pods(rendered(ADDED));
  const isNew = ({ metadata }: Manifest) => metadata.annotations?.['holdfast.dev/database'] === 'Log_in';
  assert.deepEqual(
    after.filter((object) => !isNew(object)),
    pods(rendered(ONE)),
  );
  assert.equal(after.filter(isNew).length, 2);
});

test('a pod waits for its own databases, and has no login to another', () => {
  const objects = rendered(TWO);
  const waits = (name: string) =>
    containersOf(workload(objects, name))
      .map((one) => one.name)
      .filter((one) => one.includes('migration'));
  assert.deepEqual(waits('web'), ['wait-for-migrations']);
  assert.deepEqual(waits('login'), ['migration-files-log-in', 'wait-for-migrations-log-in']);
  assert.deepEqual(loginsOf(objects, workload(objects, 'web')), ['holdfast-service-web /shop']);
  assert.deepEqual(loginsOf(objects, workload(objects, 'login')), [
    'holdfast-migrator-Log_in /Log_in',
    'holdfast-service-login /Log_in',
  ]);
  const jobs = objects.filter(({ kind }) => kind === 'Job').flatMap((job) => loginsOf(objects, job));
  assert.deepEqual([...new Set(jobs)], ['holdfast-migrator /shop', 'holdfast-migrator-Log_in /Log_in']);
});
