/** Runs `migrate take-over` and `baseline` as processes, on databases that other tools created. */

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, test } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { flywayChecksum } from '../src/adopt/flyway-checksum.ts';
import { startVerb } from '@holdfast/testing/command';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';

let server: TestServer;
let parent: string;
let admin: Connection;
before(async () => {
  server = await startMariadb();
  parent = await mkdtemp(join(tmpdir(), 'holdfast-take-over-'));
  admin = await createConnection(connectionOptions(server.url()));
});
after(async () => {
  admin.destroy();
  await server.close();
  await rm(parent, { recursive: true, force: true });
});
beforeEach(async () => {
  await admin.query('CREATE OR REPLACE DATABASE app');
  await admin.query('USE app');
});

async function folderOf(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(join(parent, 'set-'));
  for (const [file, sql] of Object.entries(files)) await writeFile(join(folder, file), sql);
  return folder;
}

async function migrate(...args: string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const env = { DATABASE_URL: server.urlOf(testAccounts.migrator), XDG_CACHE_HOME: parent };
  await using verb = startVerb(['migrate', ...args], env);
  return await verb.ended;
}

async function rows(sql: string): Promise<unknown[][]> {
  const [found] = await admin.query<RowDataPacket[][]>({ sql, rowsAsArray: true });
  return found;
}

const old = {
  'V1__t.sql': 'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);\n',
  'V2__n.sql': 'ALTER TABLE t ADD n INT;\n',
};
const files = { ...old, 'V3__u.sql': 'INSERT INTO t VALUES (2, 2);\nALTER TABLE t ADD u INT;\n' };

function statementsOf(files: Readonly<Record<string, string>>): string[] {
  return Object.values(files).join('').split(';\n').slice(0, -1);
}

/** A database as Flyway leaves it after some files, with what it has run for them, in a table of this name. */
async function asFlywayLeavesIt(
  applied: Readonly<Record<string, string>> = old,
  ran = statementsOf(applied),
  table = 'flyway_schema_history',
): Promise<void> {
  for (const sql of ran) await admin.query(sql);
  await admin.query(`CREATE TABLE ${table} (
    installed_rank INT NOT NULL PRIMARY KEY, version VARCHAR(50), description VARCHAR(200) NOT NULL,
    type VARCHAR(20) NOT NULL, script VARCHAR(1000) NOT NULL, checksum INT, installed_by VARCHAR(100) NOT NULL,
    installed_on TIMESTAMP NOT NULL DEFAULT '2026-01-02 03:04:05', execution_time INT NOT NULL, success BOOL NOT NULL)`);
  for (const [index, [file, text]] of Object.entries(applied).entries()) {
    await admin.execute(
      `INSERT INTO ${table} (installed_rank, version, description, type, script, checksum, installed_by, execution_time, success)
       VALUES (?, ?, '', 'SQL', ?, ?, 'flyway-account', 1, 1)`,
      [index + 1, String(index + 1), file, flywayChecksum(Buffer.from(text))],
    );
  }
}

test('a Flyway database is refused until it is adopted, and then the pending files run', async () => {
  await asFlywayLeavesIt();
  const folder = await folderOf(files);
  for (const verb of ['run', 'plan']) {
    const { code, stderr } = await migrate(verb, folder);
    assert.equal(code, 2);
    assert.match(stderr, /app\.flyway_schema_history says that flyway has migrated .*migrate take-over/);
  }
  const taken = await migrate('take-over', folder);
  assert.deepEqual(
    [taken.code, taken.stdout],
    [
      0,
      '2 migrations count as applied (taken over from flyway (flyway_schema_history))\n  V1__t.sql\n  V2__n.sql\n',
    ],
    taken.stderr,
  );
  assert.deepEqual(
    await rows(
      'SELECT DISTINCT state, applied_by, repair, repaired_by REGEXP "^somebody on .*@.*\\\\)$" FROM holdfast_migration',
    ),
    [['applied', 'flyway-account', 'taken over from flyway (flyway_schema_history)', 1]],
  );
  const ran = await migrate('run', folder);
  assert.deepEqual([ran.code, ran.stdout], [0, '1 migration applied, 2 had been before\n'], ran.stderr);
  assert.doesNotMatch(ran.stderr, /differs from what the files produce/);
  assert.deepEqual(await rows('SELECT id FROM t ORDER BY id'), [[1], [2]]);
  assert.equal((await migrate('verify', folder)).stdout, 'the schema is what 5 statements lead to\n');
  const again = await migrate('take-over', folder);
  assert.equal(again.code, 2);
  assert.match(again.stderr, /Holdfast migrates this database already/);
});

test('what the history does not prove is reported, and nothing is written', async () => {
  await asFlywayLeavesIt(old, statementsOf(old), 'our_history');
  const changed = await folderOf({ ...files, 'V2__n.sql': 'ALTER TABLE t ADD n BIGINT;' });
  const { code, stderr } = await migrate('take-over', changed, '--table', 'our_history');
  assert.equal(code, 2);
  assert.match(stderr, /V2__n\.sql has changed since Flyway applied it/);
  assert.deepEqual(await rows("SHOW TABLES LIKE 'holdfast%'"), []);
  assert.match(
    (await migrate('take-over', await folderOf(files))).stderr,
    /has no flyway_schema_history or schema_migrations: .*migrate baseline/,
  );
});

test("another tool's empty history is not a blocker", async () => {
  await admin.query(
    'CREATE TABLE schema_migrations (version BIGINT NOT NULL PRIMARY KEY, dirty BOOL NOT NULL)',
  );
  assert.equal(
    (await migrate('run', await folderOf({ '0001_a.up.sql': 'CREATE TABLE a (id INT);' }))).code,
    0,
  );
});

test('a baseline needs a reason, and the later files are run', async () => {
  for (const sql of statementsOf(old)) await admin.query(sql);
  const folder = await folderOf(files);
  const without = await migrate('baseline', '2', folder);
  assert.equal(without.code, 2);
  assert.match(without.stderr, /a baseline needs a reason/);
  assert.match(
    (await migrate('baseline', '7', folder, '--reason', 'x')).stderr,
    /there is no file for version 7/,
  );
  const based = await migrate('baseline', '2', folder, '--reason', 'made by hand', '--json');
  assert.equal(based.code, 0, based.stderr);
  assert.deepEqual((JSON.parse(based.stdout) as { files: string[] }).files, ['V1__t.sql', 'V2__n.sql']);
  assert.deepEqual(await rows('SELECT DISTINCT repair FROM holdfast_migration'), [
    ['baseline 2: made by hand'],
  ]);
  assert.equal((await migrate('run', folder)).stdout, '1 migration applied, 2 had been before\n');
});

/** Creates a database that a custom tool has migrated up to the second file. */
async function asOthersLeaveIt(): Promise<void> {
  for (const sql of statementsOf(old)) await admin.query(sql);
  await admin.query('CREATE TABLE migrations (version INT PRIMARY KEY)');
  await admin.query('INSERT INTO migrations VALUES (2)');
}

test('a first run refuses objects that no migration created, and plan and status say so', async () => {
  await asOthersLeaveIt();
  const folder = await folderOf({
    ...files,
    'V1__t.sql': 'DROP TABLE IF EXISTS t;\nCREATE TABLE t (id INT);',
  });
  const known =
    /app has objects that no migration created: table migrations, table t\.[^]*baseline VERSION[^]*baseline none/;
  for (const verb of ['run', 'plan']) {
    const { code, stderr } = await migrate(verb, folder);
    assert.equal(code, 2);
    assert.match(stderr, known);
  }
  const { code, stdout } = await migrate('status', folder);
  assert.equal(code, 1);
  assert.match(stdout, known);
  assert.deepEqual(await rows('SELECT id FROM t'), [[1]]);
  assert.deepEqual(await rows("SHOW TABLES LIKE 'holdfast_migration'"), []);
  // The files create t themselves, so it cannot belong to another application.
  assert.match(
    (await migrate('baseline', 'none', folder, '--reason', 'x')).stderr,
    /the files themselves create or change existing objects[^]*table t: is not expected/,
  );
});

test('a baseline is compared with the schema, can be changed, and leaves foreign objects alone', async () => {
  await asOthersLeaveIt();
  const folder = await folderOf(files);
  const tooFar = await migrate('baseline', '3', folder, '--reason', 'so says the wiki');
  assert.equal(tooFar.code, 2);
  assert.match(tooFar.stderr, /- +`u` int[^]*It matches the files up to 2: holdfast migrate baseline 2/);
  const despite = await migrate(
    'baseline',
    '3',
    folder,
    '--reason',
    'so says the wiki',
    '--despite-differences',
  );
  assert.equal(despite.code, 0, despite.stderr);
  const based = await migrate('baseline', '2', folder, '--reason', 'mistaken before');
  assert.match(
    based.stdout,
    /2 migrations count as applied .*\n.*\n.*\nleft alone permanently: table migrations\n/,
  );
  assert.equal((await migrate('run', folder)).stdout, '1 migration applied, 2 had been before\n');
  await admin.query('ALTER TABLE migrations ADD file TEXT');
  const verified = await migrate('verify', folder);
  assert.deepEqual([verified.code, verified.stdout], [0, 'the schema is what 5 statements lead to\n']);
  assert.match(
    (await migrate('baseline', '2', folder, '--reason', 'x')).stderr,
    /Holdfast migrates this database already/,
  );
});

test("beside another application's tables every file is run, and those stay as they are", async () => {
  await admin.query('CREATE TABLE posts (id INT)');
  const folder = await folderOf(files);
  const based = await migrate('baseline', 'none', folder, '--reason', 'of the blog');
  assert.equal(based.code, 0, based.stderr);
  assert.equal((await migrate('run', folder)).stdout, '3 migrations applied, 0 had been before\n');
  assert.equal((await migrate('verify', folder)).code, 0);
});

test("a later file does not drop another application's object, unless a directive allows it", async () => {
  await admin.query('CREATE TABLE posts (id INT)');
  await migrate('baseline', 'none', await folderOf(old), '--reason', 'of the blog');
  await migrate('run', await folderOf(old));
  const drop = 'DROP TABLE IF EXISTS posts;\nCREATE TABLE posts (title TEXT);';
  for (const verb of ['plan', 'run']) {
    const { code, stderr } = await migrate(verb, await folderOf({ ...old, 'V3__posts.sql': drop }));
    assert.equal(code, 2);
    assert.match(stderr, /V3__posts\.sql:1: statement 1 drops the table posts, .*allow changes-others/);
  }
  const folder = await folderOf({
    ...old,
    'V3__posts.sql': `-- holdfast: allow changes-others the blog is gone\n${drop}`,
  });
  assert.equal((await migrate('run', folder)).code, 0);
  assert.equal((await migrate('verify', folder)).code, 0);
});

test('objects that another tool created with its own session settings match the files, also later', async () => {
  const made = {
    'V1__all.sql': `CREATE TABLE visit (day DATE) PARTITION BY RANGE COLUMNS (day) (PARTITION p1 VALUES LESS THAN ('2024-01-01'));
CREATE VIEW days AS SELECT day FROM visit;
CREATE PROCEDURE next_day() ALTER TABLE visit ADD PARTITION (PARTITION p2 VALUES LESS THAN ('2024-02-01'));
CREATE EVENT each_day ON SCHEDULE EVERY 1 DAY DO CALL next_day();
`,
  };
  const tool = await createConnection(connectionOptions(server.urlOf(testAccounts.migrator)));
  await tool.query("SET NAMES latin1, sql_mode = 'STRICT_ALL_TABLES', time_zone = '+03:00'");
  for (const sql of [...statementsOf(made), 'CALL next_day()']) await tool.query(sql);
  await tool.end();
  const based = await migrate('baseline', '1', await folderOf(made), '--reason', 'made by hand');
  assert.equal(based.code, 0, based.stderr);
  const folder = await folderOf({ ...made, 'V2__n.sql': 'ALTER TABLE visit ADD n INT;' });
  const ran = await migrate('run', folder);
  assert.doesNotMatch(ran.stderr, /differs from what the files produce/);
  const verified = await migrate('verify', folder);
  assert.equal(verified.code, 0, verified.stdout);
});

test('a file whose placeholders have no value is adopted, and compared once they have one', async () => {
  const text = 'CREATE TABLE ${prefix}t (id INT);';
  await asFlywayLeavesIt({ 'V1__t.sql': text }, ['CREATE TABLE my_t (id INT)']);
  const folder = await folderOf({ 'V1__t.sql': text });
  const taken = await migrate('take-over', folder);
  assert.equal(taken.code, 0);
  assert.match(
    taken.stderr,
    /could not be compared with the files: V1__t\.sql:1: \$\{prefix\} is a Flyway placeholder/,
  );
  const verified = await migrate('verify', folder);
  assert.equal(verified.code, 2);
  assert.match(verified.stderr, /V1__t\.sql:1: .* flyway\.placeholders\.prefix=VALUE/);
  await writeFile(join(folder, 'flyway.conf'), 'flyway.placeholders.prefix=my_');
  assert.equal((await migrate('verify', folder)).code, 0);
});

test('after adopting a Flyway database, a placeholder in quotes is not applied as text', async () => {
  const first = { 'V1__t.sql': 'CREATE TABLE t (site TEXT);' };
  await asFlywayLeavesIt(first, ['CREATE TABLE t (site TEXT)']);
  const folder = await folderOf({ ...first, 'V2__site.sql': "INSERT INTO t VALUES ('${site}');" });
  assert.equal((await migrate('take-over', folder)).code, 0);
  const refused = await migrate('run', folder);
  assert.match(refused.stderr, /V2__site\.sql:1: \$\{site\} is a Flyway placeholder/);
  assert.deepEqual(await rows('SELECT COUNT(*) FROM t'), [[0]]);
});

test('of several concurrent adoptions only one writes', async () => {
  await asFlywayLeavesIt();
  const folder = await folderOf(files);
  const ended = await Promise.all([1, 2, 3].map(() => migrate('take-over', folder)));
  assert.deepEqual(ended.filter(({ code }) => code === 0).length, 1);
  assert.deepEqual(await rows('SELECT COUNT(*) FROM holdfast_migration'), [[3]]);
});

test('notes about a folder are shown by plan, run and status', async () => {
  const folder = await folderOf({
    '0001_a.up.sql': 'CREATE TABLE a (id INT);',
    '0001_a.down.sql': 'DROP TABLE a;',
  });
  for (const verb of ['plan', 'run', 'status'])
    assert.match((await migrate(verb, folder)).stderr, /down migrations are not run; ignored/);
});
