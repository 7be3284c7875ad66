import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BUILT, DB, FOR_A_MACHINE, project, secret, translate, WEB } from '../../test/compose-projects.ts';

const SERVER = {
  image: 'mariadb:11',
  environment: { MARIADB_ROOT_PASSWORD: 'hunter2' },
  volumes: ['./init.sql:/docker-entrypoint-initdb.d/init.sql'],
};
const SCRIPT = {
  'init.sql': `CREATE DATABASE keycloak;
CREATE USER 'kc'@'%' IDENTIFIED BY 'hunter2-kc';
GRANT ALL PRIVILEGES ON keycloak.* TO 'kc'@'%';
CREATE DATABASE orders;
CREATE USER 'ann'@'%' IDENTIFIED BY 'hunter2-ann';
GRANT ALL PRIVILEGES ON \`orders\`.* TO 'ann'@'%';`,
};
const KEYCLOAK = { image: 'quay.io/keycloak/keycloak:26.5', command: 'start', ports: ['8180:8080'] };
const LOGIN = { KC_DB: 'mariadb', KC_DB_USERNAME: 'kc', KC_DB_PASSWORD: 'hunter2-kc' };
const KC_DB_URL = 'jdbc:mariadb://db:3306/keycloak';
const ORDERS = { DB_HOST: 'db', DB_NAME: 'orders', DB_USER: 'ann', DB_PASSWORD: 'hunter2-ann' };

test('Keycloak and a backend each get their own database and login, without an edit', async () => {
  for (const address of [{ KC_DB_URL }, { KC_DB_URL_HOST: 'db', KC_DB_URL_DATABASE: 'keycloak' }]) {
    const keycloak = { ...KEYCLOAK, environment: { ...LOGIN, ...address } };
    const backend = { ...WEB, ports: ['80:80'], environment: ORDERS };
    const { at, said, secrets } = await translate(
      { ...project({ keycloak, backend, db: SERVER }), ...SCRIPT },
      { [KEYCLOAK.image]: { User: '1000' }, [WEB.image]: { User: '1000' } },
    );
    assert.deepEqual(at('database'), {
      topology: 'single',
      name: 'orders',
      hostNames: ['db'],
      logins: {
        kc: { ...secret('DATABASE_KC_PASSWORD'), databases: ['keycloak'] },
        ann: { ...secret('DATABASE_ANN_PASSWORD'), databases: ['orders'] },
      },
      initialData: ['./init.sql'],
      additional: { keycloak: {} },
    });
    assert.deepEqual(at('services.keycloak.databases'), ['keycloak']);
    assert.equal(at('services.keycloak.changesSchema'), true);
    assert.equal(at('services.keycloak.stateful.affinity'), 'preferred');
    assert.deepEqual(at('services.keycloak.env.KC_DB_PASSWORD'), secret('KC_DB_PASSWORD'));
    assert.equal(secrets.get('KC_DB_PASSWORD'), secrets.get('DATABASE_KC_PASSWORD'));
    assert.equal(at('services.backend.databases'), undefined);
    assert.doesNotMatch(said, /left out of holdfast.yaml|reaches|names the database|is a login/);
  }
});

test("a backend does not get Keycloak's database as the default, or from a shared env file", async () => {
  const db = { ...SERVER, environment: { ...SERVER.environment, MARIADB_DATABASE: 'keycloak' } };
  const shared = Object.entries({ ...LOGIN, KC_DB_URL, ...ORDERS }).map((entry) => entry.join('='));
  const keycloak = { ...KEYCLOAK, env_file: 'all.env' };
  for (const own of [{ env_file: 'all.env' }, { depends_on: ['db'] }]) {
    const { at } = await translate({
      ...project({ keycloak, backend: { ...WEB, ...own }, db }),
      ...SCRIPT,
      'all.env': shared.join('\n'),
    });
    assert.deepEqual(at('services.backend.databases'), ['orders']);
    assert.equal(at('services.keycloak.databases'), undefined);
  }
});

test('root reaches only what a service names, and a login in the code goes by its privileges', async () => {
  const { at, said } = await translate({
    ...project({
      web: { ...WEB, environment: { URL: 'jdbc:mysql://db/orders' } },
      audit: { ...WEB, environment: { URL: 'mysql://root:hunter2@db/audit' } },
      cache: { image: 'redis' },
      db: SERVER,
    }),
    ...SCRIPT,
  });
  assert.deepEqual(at('services.audit.databases'), ['audit']);
  assert.deepEqual(at('database.logins.root.databases'), ['orders', 'audit']);
  assert.deepEqual(at('database.logins.ann.databases'), ['orders']);
  assert.match(said, /audit: reaches only audit; if it uses orders and keycloak/);
  assert.match(said, /the login kc is left out/);
  assert.match(said, /no service is seen to use the database keycloak/);
});

test('services with the same first database get the same list', async () => {
  const environment = { URL: 'mysql://db/shop' };
  const { at, said } = await translate(
    project({
      web: { ...WEB, environment },
      admin: { ...WEB, environment: { ...environment, AUDIT_URL: 'mysql://db/audit' } },
      db: DB,
    }),
  );
  assert.deepEqual(at('services.web.databases'), ['shop', 'audit']);
  assert.deepEqual(at('services.admin.databases'), ['shop', 'audit']);
  assert.deepEqual(said.match(/\w+: also reaches \w+/g), ['web: also reaches audit']);
});

test("for a machine, only a service's first database becomes DATABASE_NAME", async () => {
  const environment = { A: 'mysql://ann:hunter2@db/audit', B: 'mysql://ann:hunter2@db/shop' };
  const { at } = await translate({
    ...project({ web: { ...BUILT, environment }, db: DB }),
    ...FOR_A_MACHINE,
  });
  const server = 'mysql://${DATABASE_USER}:${DATABASE_PASSWORD}@${DATABASE_HOST}:${DATABASE_PORT}';
  assert.deepEqual(at('services.web.databases'), ['audit', 'shop']);
  assert.deepEqual(at('services.web.env'), {
    A: { template: `${server}/\${DATABASE_NAME}` },
    B: { template: `${server}/shop` },
  });
});

test('a migration command goes to its database, in the service that reaches that', async () => {
  const [shop, audit] = ['shop', 'audit'].map((name) => ({ DB_HOST: 'db', DB_NAME: name }));
  const task = { image: WEB.image, command: 'app migrate' };
  const { at } = await translate(
    project({
      web: { ...WEB, environment: shop },
      log: { ...WEB, environment: audit },
      one: { ...task, environment: shop },
      two: { ...task, environment: audit },
      db: DB,
    }),
  );
  assert.deepEqual(at('migrations'), { run: 'app migrate', service: 'web' });
  assert.deepEqual(at('database.additional.audit.migrations'), { run: 'app migrate', service: 'log' });
});
