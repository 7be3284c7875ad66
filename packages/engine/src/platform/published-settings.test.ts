import assert from 'node:assert/strict';
import { test } from 'node:test';
import { POLICY_KEY } from '@holdfast/mariadb-ha/testing';
import { declaredUser, serviceUser } from '@holdfast/mariadb/accounts';
import type { App } from '@holdfast/spec';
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
