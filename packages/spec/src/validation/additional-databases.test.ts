import assert from 'node:assert/strict';
import { test } from 'node:test';
import { accountOf, databasesOf, migratingService, otherUrlVariables } from '../databases.ts';
import { appFromData } from '../parse.ts';

function parse({ web = {}, login = {}, database = {}, ...others }: Record<string, object> = {}) {
  return appFromData({
    name: 'my-shop',
    services: { web: { run: 'web', ...web }, login: { run: 'login', databases: ['accounts'], ...login } },
    routes: { '/': 'web' },
    database: { topology: 'single', additional: { accounts: {} }, ...database },
    ...others,
  });
}

const withAccounts = (accounts: object) => ({ database: { additional: { accounts } } });

test('the main database comes first, and a service that changes the schema is the migrator of its first one', () => {
  const app = parse({ login: { changesSchema: true, databases: ['accounts', 'my_shop'] } });
  assert.deepEqual(
    databasesOf(app).map(({ name }) => name),
    ['my_shop', 'accounts'],
  );
  assert.deepEqual(
    app.services.map((service) => accountOf(app, service)),
    ['holdfast-service-web', 'holdfast-migrator-accounts'],
  );
  assert.deepEqual(app.services.map(otherUrlVariables), [[], [['MY_SHOP_DATABASE_URL', 'my_shop']]]);
});

test('a migration command uses the first service that has its database', () => {
  const app = parse({ ...withAccounts({ migrations: { run: 'b' } }), migrations: { run: 'a' } });
  assert.deepEqual(
    databasesOf(app).map((database) => migratingService(app, database)?.name),
    ['web', 'login'],
  );
});

test('each mistake with several databases is named at its key', () => {
  const external = { topology: 'external', url: { from: 'URL' } };
  const mistakes: [Record<string, object>, RegExp][] = [
    [{ login: { databases: ['acounts'] } }, /services.login.databases.*did you mean "accounts"/],
    [{ login: { databases: ['accounts', 'accounts'] } }, /each database once/],
    [{ login: { databases: [] } }, /at least one database/],
    [{ login: { databaseAccount: false } }, /services.login.databases: remove it/],
    [
      { database: { accounts: { ann: { access: 'read', databases: ['other'] } } } },
      /accounts.ann.databases.*no database "other"/,
    ],
    [{ database: { additional: { accounts: {}, 'My-Shop': {} } } }, /already is a database my_shop/],
    [{ database: { additional: { accounts: {}, mysql: {} } } }, /MariaDB or Holdfast uses this one/],
    [withAccounts({ migrations: {} }), /accounts.migrations.path: missing/],
    [withAccounts({ migrations: { path: 'a', timeout: '1m' } }), /applies only to migrations.run/],
    [
      withAccounts({ migrations: { run: 'a', service: 'web' } }),
      /a service that has accounts in its databases/,
    ],
    [
      { ...withAccounts({ migrations: { path: 'migrations/login' } }), migrations: {} },
      /my_shop would get these files too/,
    ],
    [withAccounts({ url: { from: 'URL' } }), /only topology external has it/],
    [{ database: external }, /accounts.url: missing.*ACCOUNTS_DATABASE_URL/],
    [
      { web: { changesSchema: true }, login: { changesSchema: true, databases: ['my_shop', 'accounts'] } },
      /services.login.databases.*share its migrator's account/,
    ],
  ];
  for (const [change, message] of mistakes) assert.throws(() => parse(change), message);
  assert.ok(parse({ ...withAccounts({ migrations: { path: 'migrations' } }), migrations: {} }));
});
