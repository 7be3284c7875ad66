/** An application whose framework migrates: by its command, or in the service itself. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { leaseFolder } from '@holdfast/machine/testing';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { until } from '@holdfast/testing/command';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import { untilRedundant } from '@holdfast/machine/testing/database-sql';
import { soak } from '@holdfast/testing/soak';
import { query } from './application-database.ts';
import { statusWhen } from '@holdfast/machine/testing/running-services';

const SHOP = `name: shop
services:
  shop: { run: "node migrate.mjs && ${services.counter}", env: { COLOUR: { value: blue } } }
  tables: { run: "node migrate.mjs && ${services.counter}", changesSchema: true, instances: { min: 1 } }
routes: { /: shop }
database: { topology: single }
migrations: { run: node migrate.mjs, service: shop }
`;
const DATABASE = `
import { createRequire } from 'node:module';
const mysql = createRequire(${JSON.stringify(import.meta.url)})('mysql2/promise');
const { DATABASE_HOST: host, DATABASE_PORT: port, DATABASE_USER: user, DATABASE_PASSWORD: password } = process.env;
export const db = await mysql.createConnection({ host, port, user, password, database: process.env.DATABASE_NAME });
`;
const QUERY = `
import { db } from './database.mjs';
await db.query(process.argv[2]);
await db.end();
`;
/** This migrator fails while a table is called red. It records who ran it, and whether another run overlapped. */
const MIGRATE = `
import { db } from './database.mjs';
await db.query('CREATE TABLE IF NOT EXISTS runs (id INT AUTO_INCREMENT PRIMARY KEY, who TEXT, colour TEXT)');
await db.query('INSERT INTO runs (who, colour) VALUES (?, ?)', [process.env.INSTANCE, process.env.COLOUR ?? '']);
await db.end();
if (process.env.COLOUR === 'red') throw new Error('never red');
if (process.env.COLOUR === 'grey') {
  process.on('SIGTERM', () => process.exit(0));
  console.log('all migrated');
  setInterval(() => undefined, 1_000);
}
`;

test('a framework that migrates by itself', async (t) => {
  await using app = await AppFolder.create(SHOP, {
    files: { 'database.mjs': DATABASE, 'query.mjs': QUERY, 'migrate.mjs': MIGRATE },
    env: { GIVEN_BY_CALLER: '7', COLOUR: 'never this' },
  });
  const runs = async (who: string): Promise<string[]> =>
    (await query(app, `SELECT colour FROM runs WHERE who = '${who}' ORDER BY id`)).map((row) =>
      String(row['colour']),
    );

  await t.test(
    "its command runs before the services, with a service's environment, and again at each up",
    async () => {
      await app.must('up', '--detach');
      assert.deepEqual(await runs('migrations'), ['blue']);
      // The service runs the same, to make sure that its table is there.
      assert.deepEqual(await runs('shop-1'), ['blue']);
      const before = app.pids();
      await app.must('up', '--detach');
      assert.deepEqual(await runs('migrations'), ['blue', 'blue']);
      assert.deepEqual(app.pids(), before);
    },
  );

  await t.test('a service with the permission creates its own tables', async () => {
    assert.deepEqual(await runs('tables-1'), ['']);
  });

  await t.test('while the command fails, the old code runs on, and new code is not started', async () => {
    const before = app.pids();
    await app.edit('blue', 'red');
    const up = await app.run(['up', '--detach']);
    assert.equal(up.code, 1);
    assert.match(
      up.stderr,
      /migrations: node migrate\.mjs: exit code 1; see: holdfast logs migrations[^]*never red/,
    );
    assert.deepEqual(app.pids(), before);
    await app.edit('red', 'green');
    await app.must('migrate', 'run');
    assert.deepEqual((await runs('migrations')).slice(-2), ['red', 'green']);
  });

  await t.test(
    'a command that hangs is shown with its output, and fails at a time limit that is set meanwhile',
    async () => {
      const before = app.pids();
      await app.edit('green', 'grey');
      await app.must('migrate', 'run', '--no-wait');
      await statusWhen(app, 'the command is reported', ({ waiting }) =>
        waiting.some(({ reason }) => /running for .*\(pid \d+\).*"all migrated"/.test(reason)),
      );
      await app.edit('service: shop', 'service: shop, timeout: 1s');
      const up = await app.run(['up', '--detach']);
      assert.equal(up.code, 1);
      assert.match(up.stderr, /node migrate\.mjs: stopped after 1(\.0)? s \(migrations\.timeout\)/);
      assert.deepEqual(app.pids(), before);
      // `up` runs the command once more, so it may hang again, and a limit has to stay.
      await app.edit('timeout: 1s', 'timeout: 30s');
      await app.edit('grey', 'green');
      await app.must('migrate', 'run');
    },
  );

  await t.test(
    "a one-off command also gets its caller's environment, and the service's or the migrator's privileges",
    async () => {
      const drop = 'DROP TABLE IF EXISTS nothing';
      const refused = await app.run(['run', 'shop', '--', 'node', 'query.mjs', drop]);
      assert.match(refused.stderr, /DROP command denied/);
      assert.equal(refused.code, 1);
      await app.must('run', 'shop', '--migrator', '--', 'node', 'query.mjs', drop);
      await app.must('run', 'shop', '--', 'node', 'migrate.mjs');
      assert.deepEqual(await runs('shop-run'), ['green']);
      assert.equal((await app.run(['run', 'shop', '--', 'sh', '-c', 'exit $GIVEN_BY_CALLER'])).code, 7);
    },
  );
});

/** It changes the schema for longer than a clone takes. */
const MANY_CHANGES = `
import { db } from './database.mjs';
for (const end = Date.now() + 20_000; Date.now() < end; await db.query('DO SLEEP(0.05)'))
  await db.query('CREATE TABLE IF NOT EXISTS applied (version INT PRIMARY KEY)');
await db.end();
`;

soak('on Galera, the first clones and the base backup do not make its command fail', async () => {
  const file = `name: shop
services: { shop: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } } }
database: { topology: galera, memory: 32Mi, failoverTimeout: 10s }
migrations: { run: node migrate.mjs }
backup: { to: ../backups }
`;
  await using app = await AppFolder.create(file, {
    files: { 'database.mjs': DATABASE, 'migrate.mjs': MANY_CHANGES },
  });
  const { code, stderr } = await app.run(['up', '--detach'], 300_000);
  assert.equal(code, 0, stderr);
  await untilRedundant(app);
  const both = await Promise.all(
    [
      ['backup', 'now'],
      ['migrate', 'run'],
    ].map((args) => app.run(args, 300_000)),
  );
  for (const one of both) assert.equal(one.code, 0, one.stderr);
});

/** It keeps a temporary table, which no switchover could move, until the test creates a file. */
const UNTIL_TOLD = `
import { existsSync } from 'node:fs';
import { db } from './database.mjs';
await db.query('CREATE TEMPORARY TABLE work (id INT PRIMARY KEY)');
console.log('has begun');
while (!existsSync('go-on')) await db.query('DO SLEEP(0.05)');
await db.query('SELECT * FROM work');
await db.end();
`;

async function switchoverWaitsForCommand(database: string): Promise<void> {
  const file = `name: shop
services: { shop: { run: ${JSON.stringify(services.counter)}, changesSchema: true, instances: { min: 1 } } }
database: { ${database}, memory: 32Mi, failoverTimeout: 10s }
`;
  await using app = await AppFolder.create(file, {
    files: { 'database.mjs': DATABASE, 'migrate.mjs': UNTIL_TOLD },
  });
  await app.must('up', '--detach');
  await untilRedundant(app);
  await app.edit('name: shop', 'name: shop\nmigrations: { run: node migrate.mjs }');
  const release = app.run(['up', '--detach'], 300_000);
  await statusWhen(app, 'the command has begun', ({ waiting }) =>
    waiting.some(({ reason }) => reason.includes('has begun')),
  );
  const lease = new FileLeaseStore(leaseFolder(app.state));
  const switchover = app.run(['database', 'switchover'], 300_000);
  await until('the switchover waits', async () =>
    /migrations\.run/.test((await lease.read()).obstacle ?? ''),
  );
  await writeFile(join(app.path, 'go-on'), '');
  for (const { code, stderr } of await Promise.all([release, switchover])) assert.equal(code, 0, stderr);
}

test('a switchover waits for the command', () =>
  switchoverWaitsForCommand('topology: replication, instances: 2'));

soak('on Galera, a switchover waits for the command', () => switchoverWaitsForCommand('topology: galera'));
