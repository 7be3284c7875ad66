import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POLICY_KEY } from '@holdfast/mariadb-ha/testing';
import { declaredUser, serviceUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
import { accessIn } from '@holdfast/mariadb-ha/settings';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { appFromData } from '@holdfast/spec/parse';
import { publishedSettings } from './published-settings.ts';

function appWith(web: object, database: object = {}): App {
  return appFromData({
    name: 'shop',
    services: { web: { run: 'x', ...web } },
    database: { topology: 'single', ...database },
  });
}

test('an application with the default bounds publishes nothing', () => {
  assert.deepEqual(publishedSettings(appWith({})), {});
});

test("the file's bounds, accounts and settings are published", () => {
  const app = appWith(
    { instances: { max: 40 }, changesSchema: true },
    { accounts: { analyst: { access: 'read' } }, settings: { max_connections: 900 } },
  );
  const published = publishedSettings(app);
  assert.equal(published['max_connections'], '900');
  assert.deepEqual(JSON.parse(published[POLICY_KEY] ?? ''), {
    demands: { [serviceUser('web')]: 2_000 },
    migrators: [serviceUser('web')],
    timeLimits: { [declaredUser({ name: 'analyst', access: 'read' })]: 300_000 },
  });
});

test('an account cannot have the name of a service or the migrator, nor an external database', () => {
  for (const name of ['web', 'migrator'])
    assert.throws(() => appWith({}, { accounts: { [name]: { access: 'read' } } }), /choose another name/);
  const external = { topology: 'external', url: { from: 'URL' }, accounts: { analyst: { access: 'read' } } };
  assert.throws(() => appWith({}, external), /database.accounts: remove it/);
});

test('a service keeps the database that it leaves until its old instances have gone, and a person does not', () => {
  const withDatabases = (databases?: string[]) =>
    appFromData({
      name: 'shop',
      services: { web: { run: 'web', databases } },
      database: {
        topology: 'single',
        accounts: { ann: { access: 'read', databases } },
        ...(databases && { additional: { accounts: {} } }),
      },
    });
  const reached = (settings: DatabaseSettings) =>
    ['holdfast-service-web', 'holdfast-reader-ann'].map((user) => accessIn(settings)?.byUser[user]);
  const before = withDatabases();
  const after = withDatabases(['accounts']);
  const moving = publishedSettings(after, publishedSettings(before));
  assert.deepEqual(reached(moving), [['accounts', 'shop'], ['accounts']]);
  assert.deepEqual(publishedSettings(after, moving), moving);
  assert.deepEqual(reached(publishedSettings(after)), [['accounts'], ['accounts']]);
  assert.deepEqual(reached(publishedSettings(before, publishedSettings(after))), [
    ['shop', 'accounts'],
    ['shop'],
  ]);
  assert.deepEqual(publishedSettings(before, publishedSettings(before)), publishedSettings(before));
});
