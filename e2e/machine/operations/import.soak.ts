/** Imports into running applications on every topology, with their migrations, ledgers, replicas and services. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import type { ImportResult } from '@holdfast/cli/testing';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { ask, assertShop, assertShopSells, dumpFile } from '../database/dumps/shop.ts';
import { isSafe, succeeds, urlOf } from './database.ts';

const files = {
  'migrations/V1__visit.sql': `CREATE TABLE visit (id INT PRIMARY KEY, day DATE);
CREATE VIEW days AS SELECT day FROM visit;
CREATE TRIGGER today BEFORE INSERT ON visit FOR EACH ROW SET NEW.day = CURDATE();
CREATE PROCEDURE forget() DELETE FROM store.visit;
`,
};

async function start(topology: string): Promise<AppFolder> {
  const app = await AppFolder.create(
    `name: store
services: { web: { run: "${services.counter}", instances: { min: 1 } } }
database: { topology: ${topology}, memory: 32Mi }
ledger: { store: database }
migrations: {}
`,
    { files },
  );
  await app.must('up', '--detach');
  return app;
}

const imported = async (app: AppFolder, ...args: string[]): Promise<ImportResult> =>
  JSON.parse((await app.must('database', 'import', ...args, '--replace', '--json')).stdout) as ImportResult;

const submit = (key: string): string =>
  `INSERT INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('sales', '${key}', 'x')`;

/** Appends an entry, and has the ledger sign it. */
async function append(app: AppFolder, url: string, seq: number): Promise<void> {
  await ask(url, submit(`sale-${seq}`));
  const numbered = `SELECT 1 FROM holdfast_ledger_entry WHERE seq = ${seq}`;
  await eventually('the entry is numbered', async () => (await ask(url, numbered)).length === 1);
  await app.must('ledger', 'verify', 'sales');
}

/** Kills the primary while a dump is being loaded. */
async function assertSurvivesCrash(app: AppFolder): Promise<void> {
  const url = await urlOf(app, 'migrator');
  await eventually('a failover is safe', () => isSafe(app));
  await app.write(
    'slow.sql',
    'CREATE TABLE half (a INT PRIMARY KEY);\nINSERT INTO half VALUES (1);\nDO SLEEP(600);\n',
  );
  const running = app.start(['database', 'import', 'slow.sql', '--replace']);
  const sleeping = "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'DO SLEEP%'";
  await eventually('the dump is being loaded', async () => (await ask(url, sleeping)).length > 0);
  const [[pidFile] = []] = await ask(url, 'SELECT @@pid_file');
  killNow(Number(await readFile(String(pidFile), 'utf8')));
  const { code, stderr } = await running.result;
  assert.equal(code, 1, stderr);
  assert.match(stderr, /database is unchanged/);
  await eventually('the old data is there', () => succeeds(ask(url, 'SELECT * FROM customer, visit')));
  await imported(app, 'all.sql');
  await assertShop(url);
}

test('a dump carries migrations and ledger to another application, and an older one halts the ledger', async () => {
  await using app = await start('single');
  const url = await urlOf(app, 'web');
  await ask(url, 'INSERT INTO visit (id) VALUES (1)');
  await append(app, url, 1);
  await app.must('database', 'dump', 'one.sql.gz');

  await using copy = await start('single');
  await copy.write('migrations/V2__more.sql', 'CREATE TABLE more (id INT PRIMARY KEY);\n');
  await copy.must('migrate', 'run');
  const dump = `${app.path}/one.sql.gz`;
  assert.equal((await copy.run(['database', 'import', dump])).code, 2);
  const { history, next, diverged } = await imported(copy, dump);
  assert.deepEqual({ history, next, diverged }, { history: 'holdfast', next: null, diverged: [] });
  const copied = await urlOf(copy, 'web');
  await eventually('the later migration is applied again', () =>
    succeeds(ask(copied, 'INSERT INTO more VALUES (1)')),
  );
  await copy.must('migrate', 'verify');
  await append(copy, copied, 2);
  const origin = async (one: AppFolder): Promise<string> =>
    (await one.must('ledger', 'key', 'sales')).stdout.split('+')[0] ?? '';
  assert.notEqual(await origin(copy), await origin(app));

  assert.deepEqual((await imported(app, dump)).diverged, []);
  await append(app, url, 2);
  assert.deepEqual((await imported(app, dump)).diverged, ['sales']);
  assert.equal((await app.run(['ledger', 'checkpoint', 'sales'])).code, 1);
});

for (const topology of ['replication', 'galera'])
  test(`on ${topology}, every server gets the import, and the application continues after a baseline`, async () => {
    await using app = await start(topology);
    await eventually('a failover is safe', () => isSafe(app));
    const url = await urlOf(app, 'web');
    await append(app, url, 1);

    await app.write(
      'keyless.sql',
      'CREATE TABLE keyless (a INT);\nCREATE SEQUENCE s NOCACHE;\nDO SETVAL(s, 7, 0);\nCREATE TABLE n (a INT PRIMARY KEY DEFAULT NEXTVAL(s));\n',
    );
    const keyless = await app.run(['database', 'import', 'keyless.sql', '--replace']);
    assert.equal(keyless.code, topology === 'galera' ? 2 : 0);
    assert.match(keyless.stdout + keyless.stderr, /`keyless` has no primary key/);
    await imported(app, 'keyless.sql', '--allow-no-primary-key');
    assert.deepEqual(await ask(url, 'INSERT INTO n VALUES () RETURNING a'), [[7]]);

    for (const name of ['phpmyadmin.sql', 'mysql8.sql']) {
      const { notes, next } = await imported(app, dumpFile(name));
      assert.match(notes.join('\n'), /`shop` was converted to InnoDB/);
      assert.equal(next, 'baseline');
    }
    const replica = await urlOf(app, 'web', '--read');
    await eventually('a replica has the shop', () => succeeds(assertShop(replica)));
    const role = ['database', 'shell', '--read', '-e', 'SELECT @@read_only AS r'];
    await eventually(
      'the shell reaches a replica',
      async () => (await app.must(...role)).stdout === 'r\n1\n',
    );

    await app.must('migrate', 'baseline', 'none', '--reason', 'imported a dump');
    await app.must('migrate', 'run');
    await app.must('database', 'dump', 'all.sql');
    await imported(app, 'all.sql');
    await eventually('a failover is safe', () => isSafe(app));
    await app.must('database', 'switchover');
    await eventually('the service writes again', () =>
      succeeds(ask(url, 'INSERT INTO visit (id) VALUES (1)')),
    );
    await assertShop(url);
    await assertShopSells(url);
    await append(app, url, 2);
    await assert.rejects(ask(url, 'DELETE FROM holdfast_ledger_entry'), /denied/);
    await assertSurvivesCrash(app);
  });
