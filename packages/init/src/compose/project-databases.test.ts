import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { keysOf } from '@holdfast/base';
import { DB, project, translate, WEB, type Outcome } from '../../test/compose-projects.ts';

function withScripts(
  scripts: Record<string, string | Buffer>,
  environment: object = {},
  web: object = {},
): Promise<Outcome> {
  const db = {
    ...DB,
    environment: { ...DB.environment, ...environment },
    volumes: ['./init:/docker-entrypoint-initdb.d'],
  };
  return translate({
    ...project({ web: { ...WEB, ...web }, db }),
    ...Object.fromEntries(Object.entries(scripts).map(([name, text]) => [`init/${name}`, text])),
  });
}

function othersIn({ at }: Outcome): readonly string[] {
  return keysOf(at('database.additional'));
}

test('the databases that start-up scripts create are found', async () => {
  const cases: [script: Record<string, string>, environment?: object][] = [
    [
      {
        'a.sql':
          '-- CREATE DATABASE old;\nCREATE DATABASE IF NOT EXISTS `one`; create schema two;\nUSE mysql;',
      },
    ],
    [
      { 'a.sh': 'mysql -e "CREATE DATABASE \\`${FIRST}\\`; CREATE DATABASE ${SECOND:-two}"' },
      { FIRST: 'one' },
    ],
    [{ 'a.sh': 'for db in one two; do\n mysql -e "CREATE DATABASE $db"\ndone' }],
    [{ 'a.sh': 'create() { mysql -e "CREATE DATABASE $1"; }' }, { MYSQL_MULTIPLE_DATABASES: 'one,two' }],
  ];
  for (const [scripts, environment] of cases)
    assert.deepEqual(othersIn(await withScripts(scripts, environment)), ['one', 'two']);
});

test('the database of a service is found in its variables, its command, its files and its code', async () => {
  const url = 'jdbc:mysql://db:3306/keycloak';
  const cases: [service: object, files?: Record<string, string>][] = [
    [{ environment: { KC_DB: 'mariadb', KC_DB_URL: url } }],
    [{ image: 'quay.io/keycloak/keycloak', environment: { KC_DB: 'mysql', KC_DB_URL_HOST: 'db' } }],
    [{ command: `start --db-url=${url}` }],
    [{ volumes: ['./a.conf:/a.conf:ro'] }, { 'a.conf': `db-url=${url}` }],
    [
      { build: './login', environment: { SQL_HOST: 'db' } },
      {
        'login/Dockerfile': 'FROM a/java',
        'login/application.properties': 'url=jdbc:mysql://${SQL_HOST:localhost}/${SQL_NAME:keycloak}',
      },
    ],
    [
      { build: './login' },
      { 'login/Dockerfile': 'FROM a/java', 'login/application.properties': `url=${url}` },
    ],
  ];
  for (const [service, files] of cases) {
    const outcome = await translate({
      ...project({ web: WEB, login: { ...WEB, ...service }, db: DB }),
      ...files,
    });
    assert.deepEqual(othersIn(outcome), ['keycloak']);
    assert.deepEqual(outcome.at('services.login.databases'), ['keycloak']);
    assert.equal(outcome.at('services.web.databases'), undefined);
  }
});

test('a script that fills only another database, or that the image does not run, stays out of the main one', async () => {
  const { at } = await withScripts({
    '1.sql': 'CREATE DATABASE other;\nCREATE TABLE a (id INT);',
    '2.sql': 'USE other;\nCREATE TABLE b (id INT);',
    '3.sql': 'CREATE TABLE other.c (id INT);',
    'old/4.sql': 'CREATE TABLE d (id INT);',
  });
  assert.deepEqual(at('database.initialData'), ['init/1.sql']);
  assert.deepEqual(at('database.additional.other.initialData'), ['init/2.sql', 'init/3.sql']);
});

test("a shell script's logins get the values of its variables, and one that nothing creates is named", async () => {
  const { secrets, said } = await withScripts(
    {
      'a.sh':
        "mysql <<END\nCREATE USER '$NAME'@'%' IDENTIFIED BY '${BOB_PASSWORD}';\nCREATE USER eve IDENTIFIED BY '$OTHER';\nEND",
    },
    { NAME: 'bob', BOB_PASSWORD: 'hunter2' },
    { environment: { MYSQL_HOST: 'db', MYSQL_USER: 'installer' } },
  );
  assert.deepEqual(
    [secrets.get('DATABASE_BOB_PASSWORD'), secrets.get('DATABASE_EVE_PASSWORD')],
    ['hunter2', undefined],
  );
  assert.match(said, /web.environment.MYSQL_USER: is a login that the server is not seen to create/);
});

test('the databases of large and compressed scripts are found too', async () => {
  const outcome = await withScripts({
    '1.sql': `INSERT INTO a VALUES ('${'x'.repeat(300_000)}');\nUSE one;\nCREATE TABLE b (id INT);`,
    '2.sql.gz': gzipSync('USE two;\nCREATE TABLE c (id INT);'),
    '3.sql.xz': Buffer.from([0xfd, 0x37, 0]),
  });
  assert.deepEqual(othersIn(outcome), ['one', 'two']);
  assert.deepEqual(outcome.at('database.initialData'), ['init/1.sql', 'init/3.sql.xz']);
  assert.match(outcome.said, /3.sql.xz could not be read/);
});

test('a script that fills several databases is listed for each of them', async () => {
  const { at } = await withScripts({
    '1.sql': 'CREATE TABLE a (id INT);\nUSE one;\nCREATE TABLE b (id INT);',
    '2.sql': 'USE two;\nCREATE TABLE c (id INT);\nUSE one;\nINSERT INTO b VALUES (1);',
    '3.sql': 'USE two;\nCREATE PROCEDURE p() SELECT 1;',
    '4.sql': 'USE one;\nUPDATE b SET id = 2;',
  });
  assert.deepEqual(at('database.initialData'), ['init/1.sql']);
  assert.deepEqual(at('database.additional'), {
    one: { initialData: ['init/1.sql', 'init/2.sql', 'init/4.sql'] },
    two: { initialData: ['init/2.sql', 'init/3.sql'] },
  });
});

test('a database that the file cannot have is named, and the others are kept', async () => {
  const many = Array.from({ length: 30 }, (_, index) => `CREATE DATABASE d${index};`).join('\n');
  const outcome = await withScripts(
    {
      '1.sql': 'CREATE DATABASE a_b; CREATE DATABASE `a-b`;\nUSE 2fa;\nCREATE TABLE a (id INT);',
      '2.sql': many,
    },
    {},
    { environment: { DB_HOST: 'db', DB_NAME: '2fa' } },
  );
  assert.equal(othersIn(outcome).length, 30);
  assert.deepEqual(outcome.said.match(/(?<=the database )\S+(?= is left out)/g), ['2fa', 'a-b', 'd29']);
  assert.match(outcome.said, /web: names the database 2fa, which is left out/);
  assert.match(outcome.said, /1.sql puts into 2fa is left out/);
  assert.deepEqual(outcome.at('database.initialData'), ['init/2.sql']);
});

test("a script that sets a database's collation is listed for it", async () => {
  const { at } = await withScripts({
    '1.sql': 'CREATE DATABASE one;\nCREATE DATABASE `two`\n  COLLATE utf8mb4_bin;',
  });
  assert.deepEqual(at('database.additional'), { one: {}, two: { initialData: ['init/1.sql'] } });
});
