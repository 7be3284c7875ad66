import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UserError } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';
import { FULL, podTemplates, prepared, rendered, surroundings } from '../../../test/simulation/rendered.ts';
import type { Secret } from '../observe/kinds.ts';
import { foundationLayer } from './application-objects.ts';
import type { Manifest } from './manifest.ts';
import { effectiveObjects } from './resolved-app.ts';

function secretsIn(objects: readonly Manifest[]): Map<string, Record<string, string>> {
  const secrets = objects.filter(({ kind }) => kind === 'Secret') as (Manifest & Secret)[];
  return new Map(
    secrets.map(({ metadata, data = {} }) => [
      metadata.name,
      Object.fromEntries(
        Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
      ),
    ]),
  );
}

function stored(objects: readonly Manifest[]): (name: string) => Secret | undefined {
  return (name) => objects.find(({ kind, metadata }) => kind === 'Secret' && metadata.name === name);
}

/** Returns the confidential values in the Secrets: passwords, tokens, and URLs with passwords. */
function secretValues(objects: readonly Manifest[]): string[] {
  return [...secretsIn(objects).values()].flatMap((data) => Object.values(data));
}

test('a generated value outlives its variable, so that a rollback gets it back', () => {
  const first = rendered(FULL);
  const without = { ...FULL, services: { login: { image: 'login:2' }, pages: { image: 'pages:2' } } };
  const next = secretsIn(rendered(without, { secret: stored(first) })).get('shop-generated');
  assert.deepEqual(Object.keys(next ?? {}), ['login.TOKEN']);
  assert.deepEqual(next, secretsIn(first).get('shop-generated'));
});

test('the servers of a database share a stable certificate, even with the user’s own accounts Secret', () => {
  const database = { topology: 'replication', existingSecret: 'mine' };
  const users = ['holdfast', 'holdfast-migrator', 'holdfast-service-login', 'holdfast-heartbeat'];
  const replicas = [0, 1, 2].map((n) => `holdfast-replica-shop-database-${n}`);
  const data = Object.fromEntries([...users, ...replicas].map((user) => [user, 'eA==']));
  const mine: Secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'mine' }, data };
  const file = { name: 'shop', services: { login: { image: 'login:1' } }, database };
  const first = rendered(file, { secret: (name) => (name === 'mine' ? mine : undefined) });
  const certificate = secretsIn(first).get('shop-database-certificate');
  assert.deepEqual(certificate, { 'group.pem': 'the certificate of the group' });
  const next = rendered(file, {
    secret: (name) => (name === 'mine' ? mine : stored(first)(name)),
    certificate: () => 'another one',
  });
  assert.deepEqual(secretsIn(next).get('shop-database-certificate'), certificate);
});

test('no secret is anywhere but in Secrets, neither in the clear nor encoded', () => {
  const mail: Secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'mail' },
    data: { password: 'aHVudGVyMg==' },
  };
  const objects = rendered(FULL, { secret: (name) => (name === 'mail' ? mail : undefined) });
  const all = effectiveObjects(prepared(appFromData(FULL)), prepared(appFromData(FULL))).map(
    ({ manifest }) => manifest,
  );
  for (const rendering of [objects, all]) {
    const values = [...secretValues(rendering), 'hunter2'];
    assert.ok(values.length > 8);
    const secretless = rendering.map((object) =>
      object.kind === 'Secret' ? { ...object, data: {} } : object,
    );
    const text = JSON.stringify(secretless);
    for (const value of values) {
      assert.ok(!text.includes(value), 'in the clear');
      assert.ok(!text.includes(Buffer.from(value).toString('base64')), 'encoded');
    }
  }
});

test('the environment references secrets and contains none', () => {
  const template = podTemplates(rendered(FULL)).get('Deployment shop-login');
  const containers = template?.spec['containers'] as
    | readonly { env: readonly Record<string, unknown>[] }[]
    | undefined;
  const [container] = containers ?? [];
  const byName = Object.fromEntries((container?.env ?? []).map(({ name, ...source }) => [name, source]));
  const from = (name: string, key: string): object => ({ valueFrom: { secretKeyRef: { name, key } } });
  assert.deepEqual(byName, {
    TOKEN: from('shop-generated', 'login.TOKEN'),
    MODE: { value: '1024' },
    MAIL: from('mail', 'password'),
    PORT: { value: '8080' },
    HOST: { value: '0.0.0.0' },
    ROUTER_URL: { value: 'http://shop-router' },
    INSTANCE: { valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    DATABASE_URL: from('shop-urls', 'login.proxy'),
    LEDGER_URL: from('shop-ledger', 'url'),
    DATABASE_HOST: { value: '127.0.0.1' },
    DATABASE_PORT: { value: '23306' },
    DATABASE_NAME: { value: 'shop' },
    DATABASE_USER: { value: 'holdfast-service-login' },
    DATABASE_PASSWORD: from('shop-database', 'holdfast-service-login'),
  });
});

test('existing values are kept and new ones are added', () => {
  const first = rendered(FULL);
  const services = { ...FULL.services, chat: { image: 'chat:1', env: { KEY: { generate: 16 } } } };
  const second = rendered(
    { ...FULL, services },
    { secret: stored(first), random: (bytes) => 'n'.repeat(bytes) },
  );
  const before = secretsIn(first);
  const after = secretsIn(second);
  for (const [name, data] of before) assert.deepEqual({ ...after.get(name), ...data }, after.get(name), name);
  assert.equal(after.get('shop-generated')?.['chat.KEY'], 'n'.repeat(16));
  assert.equal(after.get('shop-database')?.['holdfast-service-chat'], 'n'.repeat(24));
  assert.match(
    after.get('shop-urls')?.['chat'] ?? '',
    /^mysql:\/\/holdfast-service-chat:n{24}@shop-database:3306\/shop$/,
  );
});

test('passwords and data outlive the App by default, and derived Secrets do not', () => {
  const owned = (deleteData: boolean): string[] =>
    rendered(FULL, { deleteData })
      .filter(({ kind, metadata }) => kind === 'Secret' && metadata.ownerReferences !== undefined)
      .map(({ metadata }) => metadata.name)
      .toSorted();
  assert.deepEqual(owned(false), ['shop-internal', 'shop-urls']);
  assert.deepEqual(owned(true), [
    'shop-database',
    'shop-generated',
    'shop-internal',
    'shop-ledger',
    'shop-urls',
  ]);
});

test('a user’s Secret that is missing or lacks a key is a user error', () => {
  const app = appFromData({ ...FULL, database: { topology: 'single', existingSecret: 'mine' } });
  assert.throws(
    () => foundationLayer(app, surroundings()),
    /existingSecret: the Secret "mine" does not exist; it needs/,
  );
  const partial: Secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'mine' },
    data: { holdfast: 'eA==' },
  };
  assert.throws(
    () => foundationLayer(app, surroundings({ secret: () => partial })),
    (error) =>
      error instanceof UserError &&
      /has no key holdfast-migrator, holdfast-service-login/.test(error.message),
  );
});

test('a machine-only source is rejected with the alternative', () => {
  const services = { pages: { image: 'pages:1', env: { KEY: { from: 'SHELL_KEY' } } } };
  assert.throws(
    () => rendered({ ...FULL, services, routes: { '/': 'pages' } }),
    /services\.pages\.env\.KEY.*\{ secret: NAME, key: KEY \}/,
  );
});

test('until a release is active, the running one keeps its passwords, URL and database', () => {
  const { login } = FULL.services;
  const active = prepared(appFromData(FULL));
  const manifests = active.objects.map(({ manifest }) => manifest);
  const next = {
    ...FULL,
    services: { pages: { image: 'pages:2' }, chat: { image: 'chat:1', env: { KEY: login.env.TOKEN } } },
    routes: { '/': 'pages' },
    database: { topology: 'external', url: { value: 'mysql://u:secret@elsewhere/db' } },
  };
  const desired = prepared(appFromData(next), { secret: stored(manifests) });
  const both = effectiveObjects(desired, active).map(({ manifest }) => manifest);
  const before = secretsIn(manifests);
  const now = secretsIn(both);
  assert.ok(both.some(({ kind }) => kind === 'StatefulSet'));
  assert.deepEqual(now.get('shop-database'), before.get('shop-database'));
  const { migrator: _, ...ofServices } = before.get('shop-urls') ?? {};
  assert.deepEqual(now.get('shop-urls'), {
    ...ofServices,
    chat: 'mysql://u:secret@elsewhere/db',
    migrator: 'mysql://u:secret@elsewhere/db',
  });
  assert.deepEqual(Object.keys(now.get('shop-generated') ?? {}).toSorted(), ['chat.KEY', 'login.TOKEN']);
  const after = effectiveObjects(desired, desired).map(({ manifest }) => manifest);
  assert.ok(!after.some(({ kind }) => kind === 'StatefulSet'));
  assert.deepEqual(Object.keys(secretsIn(after).get('shop-urls') ?? {}).toSorted(), [
    'chat',
    'migrator',
    'pages',
  ]);
});

test('servers that are being removed keep their accounts and certificate until they have terminated', () => {
  const app = (topology: string): Parameters<typeof rendered>[0] => ({ ...FULL, database: { topology } });
  const before = rendered(app('galera'));
  const keysOf = (objects: readonly Manifest[]): string[] =>
    ['shop-database', 'shop-database-certificate'].flatMap((name) =>
      Object.keys(secretsIn(objects).get(name) ?? {}),
    );
  const ofMembers = ['group.pem', 'holdfast-heartbeat', 'holdfast-replica-shop-database-0'];
  assert.deepEqual(
    ofMembers.filter((key) => !keysOf(before).includes(key)),
    [],
  );
  const members = ['shop-database-0', 'shop-database-1'];
  const now = rendered(app('single'), { secret: stored(before), members });
  assert.deepEqual(
    secretsIn(now).get('shop-database-certificate'),
    secretsIn(before).get('shop-database-certificate'),
  );
  assert.ok(keysOf(now).includes('holdfast-replica-shop-database-1'));
  assert.ok(!keysOf(now).includes('holdfast-replica-shop-database-2'), 'it has ended');
  const after = keysOf(rendered(app('single'), { secret: stored(before) }));
  assert.deepEqual(
    ofMembers.filter((key) => after.includes(key)),
    [],
  );
});

test('the migrator reaches a single server until that has become a cluster in which all members write', () => {
  const app = appFromData({ ...FULL, database: { topology: 'galera', writers: 'all' } });
  const portWhile = (isSingleServer: boolean): string => {
    const objects = foundationLayer(app, surroundings({ isSingleServer })).map(({ manifest }) => manifest);
    return new URL(secretsIn(objects).get('shop-urls')?.['migrator'] ?? '').port;
  };
  assert.deepEqual([portWhile(true), portWhile(false)], ['3306', '3309']);
});
