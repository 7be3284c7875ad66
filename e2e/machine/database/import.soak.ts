/** Imports, dumps and queries a real server with the migrator's account. The commands reach it as an external database. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import { dumpDatabase, PLATFORMS } from '@holdfast/cli/testing';
import { connect } from '@holdfast/client';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { connectionOptions, lockName, streamRows } from '@holdfast/mariadb';
import { startMariadb, testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { runMigrations } from '@holdfast/migrator';
import { readMigrations } from '@holdfast/migrator/files';
import { importDump, SourceDatabase, type ImportOptions, type ImportReport } from '@holdfast/migrator/import';
import { eventually } from '@holdfast/router/testing/haproxy';
import { ask, assertShop, assertShopSells, dumpFile } from './dumps/shop.ts';

const FILE = `name: app
services: { web: { run: none } }
database: { topology: external, url: { from: THE_DATABASE } }
migrations: {}
`;
const never = new AbortController().signal;

let server: TestServer;
let app: AppFolder;
let url: string;
let shop: Buffer;

before(async () => {
  server = await startMariadb(testAccounts, ['--event-scheduler=ON', '--max-allowed-packet=1M']);
  url = server.urlOf(testAccounts.migrator);
  const files = { 'migrations/V1__later.sql': 'CREATE TABLE later (id INT PRIMARY KEY);\n' };
  app = await AppFolder.create(FILE, {
    files,
    env: { THE_DATABASE: url, HOLDFAST_SOURCE_PASSWORD: testAccounts.admin.password },
  });
  shop = await readFile(dumpFile('mysql8.sql'));
});
after(async () => {
  await app.dispose();
  await server.close();
});

function load(dump: string | Buffer | Readable, options: Partial<ImportOptions> = {}): Promise<ImportReport> {
  const source = dump instanceof Readable ? dump : Readable.from([Buffer.from(dump)]);
  return importDump({
    url,
    source,
    name: 'dump.sql',
    replace: true,
    signal: never,
    hurried: never,
    progress: () => undefined,
    ...options,
  });
}

const extraSchemas = (): Promise<unknown[]> => ask(server.url(), "SHOW DATABASES LIKE '%holdfast%'");

/** The shop is there with all its objects, and nothing else is. */
async function assertUntouched(): Promise<void> {
  await assertShop(url);
  const count = (view: string, column: string): string =>
    `(SELECT COUNT(*) FROM information_schema.${view} WHERE ${column}_SCHEMA = 'app')`;
  const counts = [
    count('TABLES', 'TABLE'),
    count('TRIGGERS', 'TRIGGER'),
    count('ROUTINES', 'ROUTINE'),
    count('EVENTS', 'EVENT'),
  ];
  assert.deepEqual(await ask(url, `SELECT ${counts.join()}`), [[6, 1, 2, 1]]);
  assert.deepEqual(await extraSchemas(), []);
}

const isRunning = async (start: string): Promise<boolean> =>
  (await ask(server.url(), `SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE '${start}%'`))
    .length > 0;

test("MySQL 8's dump fills an empty database, and the command names the changes and the next step", async () => {
  const { stdout } = await app.must('database', 'import', dumpFile('mysql8.sql'));
  assert.match(stdout, /^Imported 3 tables with 6 rows into app/);
  assert.match(stdout, /DEFINER[^]*holdfast migrate baseline VERSION/);
  assert.match(stdout, /utf8mb4_0900_ai_ci became utf8mb4_uca1400_nopad_ai_ci/);
  await assertUntouched();
  await assertShopSells(server.urlOf({ user: 'holdfast-service-login', password: 'login-password' }));
});

test('a database that is not empty is refused', async () => {
  await assert.rejects(load(shop, { replace: false }), {
    name: 'UserError',
    message: /not empty: it has customer.*--replace/,
  });
});

test("the dumps of phpMyAdmin and of MariaDB replace it, and another database's dump needs its name", async () => {
  await load(await readFile(dumpFile('phpmyadmin.sql')));
  await assertUntouched();
  await assertShopSells(url);
  const login = [
    '--no-defaults',
    '--protocol=tcp',
    `--port=${server.port}`,
    `--user=${testAccounts.admin.user}`,
  ];
  const env = { ...process.env, MYSQL_PWD: testAccounts.admin.password };
  await ask(server.url(), 'CREATE DATABASE shop');
  execFileSync('mariadb', [...login, 'shop'], { env, input: await readFile(dumpFile('shop.sql')) });
  const both = execFileSync(
    'mariadb-dump',
    [...login, '--routines', '--events', '--databases', 'app', 'shop'],
    { env },
  );
  await ask(server.url(), 'DROP DATABASE shop');
  await assert.rejects(load(both), /several databases, among them app and shop/);
  await load(both, { database: 'shop' });
  await assertUntouched();
});

test('a bad dump is reported with its line, and the old data stays', async () => {
  const table = 'CREATE TABLE t (a VARCHAR(9) PRIMARY KEY);\n';
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    [shop.subarray(0, shop.indexOf('UNLOCK TABLES')), /^dump.sql: the file is cut off/],
    ['', /creates no table/],
    [`${table}\\! touch ran\n`, /^dump.sql:2: \\! is a command/],
    [
      `DROP TABLE IF EXISTS app.customer;\n${table}INSERT INTO t VALUES (1), (1);`,
      /^dump.sql:3: .*Duplicate entry/,
    ],
    [
      Buffer.from(`${table}SET sql_mode = '';\nINSERT INTO t VALUES ('Köln');`, 'latin1'),
      /^dump.sql:3: .*SET NAMES latin1/,
    ],
    [
      "CREATE TABLE t (a TEXT CHARSET utf8mb3); SET sql_mode = ''; INSERT INTO t VALUES ('🍰');",
      /character set utf8mb4\n/,
    ],
    [`${table}INSERT INTO t VALUES ('${'x'.repeat(1_100_000)}');`, /^dump.sql:2: .*max_allowed_packet/],
    [
      `${table}CREATE VIEW customer AS SELECT 1;\nCREATE EVENT e ON SCHEDULE EVERY 0 DAY DO DO 1;`,
      /rejected an event/,
    ],
  ];
  for (const [dump, message] of cases) {
    await assert.rejects(load(dump), (error: Error) => {
      assert.match(error.message, message);
      assert.match(error.message, /the database is unchanged/);
      return error instanceof UserError;
    });
    await assertUntouched();
  }
});

test('a dry run lists what the dump lacks, and changes nothing', async () => {
  const { dropped } = await load('CREATE TABLE customer (id INT PRIMARY KEY);', { dryRun: true });
  assert.deepEqual(
    ['customer', 'purchase', 'best', 'tidy'].filter((name) => dropped.includes(name)),
    ['purchase', 'best', 'tidy'],
  );
  await assertUntouched();
});

test('a view that was already broken does not keep a failed switch from being undone', async () => {
  await ask(url, 'CREATE TABLE gone (a INT)', 'CREATE VIEW broken AS SELECT a FROM gone', 'DROP TABLE gone');
  await assert.rejects(
    load('CREATE TABLE t (a INT); CREATE EVENT e ON SCHEDULE EVERY 0 DAY DO DO 1;'),
    /unchanged/,
  );
  await assertUntouched();
});

test('Ctrl-C or a lost connection leaves the old data, and no event or migration runs meanwhile', async () => {
  for (const fault of ['interrupt', 'disconnect']) {
    const source = new PassThrough();
    const interrupt = new AbortController();
    const failed = assert.rejects(load(source, { signal: interrupt.signal }), {
      name: 'OperationError',
      message: /unchanged/,
    });
    // The format is recognized from the first few hundred bytes.
    source.write(' '.repeat(512));
    source.write(
      'CREATE EVENT early ON SCHEDULE EVERY 1 SECOND DO DO 1;\nCREATE TABLE t (a INT);\nDO SLEEP(600);\n',
    );
    await eventually('the dump is being loaded', () => isRunning('DO SLEEP'));
    assert.deepEqual(await ask(server.url(), 'SELECT EVENT_NAME FROM information_schema.EVENTS'), [['tidy']]);
    const [[holder] = []] = await ask(url, `SELECT IS_USED_LOCK('${lockName('app')}')`);
    assert.equal(typeof holder, 'number');
    if (fault === 'interrupt') interrupt.abort();
    else await ask(server.url(), `KILL ${String(holder)}`);
    await failed;
    await assertUntouched();
  }
});

test('after kill -9 during the switch, dumps and migrations refuse, and the next import repairs the database', async () => {
  const reader = await createConnection(connectionOptions(url));
  await reader.query('START TRANSACTION');
  await reader.query('SELECT * FROM shop');
  await app.write('other.sql', 'CREATE TABLE other (a INT);\n');
  const running = app.start(['database', 'import', 'other.sql', '--replace']);
  await eventually('the switch waits for the reader', () => isRunning('RENAME TABLE'));
  running.signal('SIGKILL');
  await eventually('the server has given up the switch', async () => !(await isRunning('RENAME TABLE')));
  await reader.end();
  const { code, stderr } = await app.run(['database', 'dump', 'never.sql']);
  assert.deepEqual([code, /import into app was interrupted/.test(stderr)], [1, true]);
  assert.deepEqual(
    (await readdir(app.path)).filter((name) => name.startsWith('never')),
    [],
  );
  const set = await readMigrations(join(app.path, 'migrations'));
  await assert.rejects(
    runMigrations({ url, set, signal: never, progress: () => undefined }),
    /was interrupted/,
  );
  await assert.rejects(load(shop, { replace: false }), /not empty/);
  await assertUntouched();
});

test('a dump imports with its sequences, history and collation, and never overwrites a file', async () => {
  await ask(
    url,
    'ALTER DATABASE COLLATE utf8mb4_bin',
    'CREATE SEQUENCE number START WITH 5 NOCACHE',
    'CREATE TABLE invoice (n INT PRIMARY KEY DEFAULT NEXTVAL(number), paid INT) WITH SYSTEM VERSIONING',
    'INSERT INTO invoice (paid) VALUES (0)',
    'UPDATE invoice SET paid = 1',
  );
  await app.must('database', 'dump', 'all.sql.zst');
  const path = join(app.path, 'all.sql.zst');
  assert.equal((await stat(path)).mode & 0o777, 0o600);
  assert.equal((await app.run(['database', 'dump', 'all.sql.zst'])).code, 2);
  await load('ALTER DATABASE CHARACTER SET latin1; CREATE TABLE t (a INT);');
  await load(await readFile(path));
  await assertShop(url);
  const all = 'SELECT n, paid, @@collation_database FROM invoice FOR SYSTEM_TIME ALL ORDER BY n, paid';
  assert.deepEqual(await ask(url, 'INSERT INTO invoice (paid) VALUES (0)', all), [
    [5, 0, 'utf8mb4_bin'],
    [5, 1, 'utf8mb4_bin'],
    [6, 0, 'utf8mb4_bin'],
  ]);
});

test('a dump is one snapshot, and writes go on while it is taken', async () => {
  await ask(url, "CREATE TABLE archive SELECT seq, REPEAT('x', 1000) AS filler FROM seq_1_to_3000");
  const target = {
    cwd: app.path,
    env: { ...process.env, THE_DATABASE: url },
    interrupted: never,
    hurried: never,
    platforms: PLATFORMS,
    notify: () => undefined,
  };
  await using access = await (await (await connect(target)).database()).access();
  const output = new PassThrough();
  const dumped = dumpDatabase(access, output, { ...target, onBytes: () => undefined }).finally(() =>
    output.end(),
  );
  await eventually('the dump waits for its reader', () => output.writableNeedDrain);
  await ask(url, "INSERT INTO customer (name) VALUES ('Latecomer')", 'DELETE FROM archive');
  const [dump] = await Promise.all([text(output), dumped]);
  assert.deepEqual(
    ['Latecomer', 'Neil', "(3000,'x"].map((part) => dump.includes(part)),
    [false, true, true],
  );
});

test('an account with only one database imports into it while it is empty, and empties it after a failure', async () => {
  await ask(
    server.url(),
    'CREATE DATABASE own',
    "CREATE USER tenant@'%' IDENTIFIED BY 'word'",
    "GRANT ALL ON own.* TO tenant@'%'",
  );
  const own = { url: `mysql://tenant:word@127.0.0.1:${server.port}/own` };
  await assert.rejects(load(Buffer.concat([shop, Buffer.from('oops;')]), own), /unchanged/);
  assert.deepEqual(await ask(own.url, 'SHOW TABLES'), []);
  await load(shop, { ...own, replace: false });
  await assert.rejects(load(shop, own), /GRANT ALL ON `own\\_holdfast\\_new`/);
  await assertShop(own.url);
});

test('the shell prints results, refuses writes with --read, and fails with its statement', async () => {
  const sql = 'SELECT name FROM best';
  assert.equal((await app.must('database', 'shell', '-e', sql)).stdout, 'name\nZoë 🐙\n');
  assert.equal(
    (await app.must('database', 'shell', '--json', '-e', sql)).stdout,
    '{"rows":[{"name":"Zoë 🐙"}]}\n',
  );
  const { code, stderr } = await app.run(['database', 'shell', '--read', '-e', 'DELETE FROM purchase']);
  assert.deepEqual([code, /READ ONLY/.test(stderr)], [1, true]);
});

test("MySQL's own clauses keep their meaning or are named, and its routines work", async () => {
  await ask(url, 'ALTER DATABASE COLLATE utf8mb4_general_ci');
  const { notes } = await load(await readFile(dumpFile('mysql8-clauses.sql')));
  for (const change of [
    /SRID 0/,
    /`positive` was NOT ENFORCED/,
    /`initial` became a check/,
    /`code` became visible/,
    /routines took/,
    /In `z_inner`, text converted to utf8mb4/,
  ])
    assert.match(notes.join('\n'), change);
  assert.deepEqual(await ask(url, 'SELECT * FROM member WHERE name = first_name()'), [
    [-7, 'Café 🍰', 'C', 1],
  ]);
  assert.deepEqual(await ask(url, "SELECT id_of('cafe 🍰'), ST_AsText(place) FROM branch"), [
    [-7, 'POINT(1 2)'],
  ]);
  assert.deepEqual(
    await ask(url, "CALL count_named('cafe 🍰', @count)", 'SELECT @count, name FROM a_outer'),
    [[1, 'Café 🍰']],
  );
  await assert.rejects(ask(url, 'INSERT INTO member (id, code) VALUES (1, 1)'), /member.initial/);
});

test('emoji survive in a dump that announces utf8', async () => {
  await load("/*!40101 SET NAMES utf8 */; CREATE TABLE t (a TEXT); INSERT INTO t VALUES ('Café 🍰');");
  assert.deepEqual(await ask(url, 'SELECT a FROM t'), [['Café 🍰']]);
});

const sourceUrl = (login: string): string => `mysql://${login}@127.0.0.1:${server.port}/own`;

/** @param onChunk may change the SQL on its way */
async function copy(
  onChunk: (sql: string) => Promise<string> | string,
  login = 'tenant:word',
): Promise<void> {
  using source = await SourceDatabase.open(sourceUrl(login), never);
  const chunks = (async function* () {
    for await (const chunk of source.dump())
      yield Buffer.from(await onChunk(chunk.toString('latin1')), 'latin1');
  })();
  await load('', { source: chunks, compare: (loaded) => source.compare(loaded, () => undefined) });
}

test('a running database is copied with its objects, its history and exact values', async () => {
  await ask(
    sourceUrl('tenant:word'),
    'CREATE SEQUENCE number START WITH 5 NOCACHE',
    `CREATE TABLE \`größe\` (n INT PRIMARY KEY DEFAULT NEXTVAL(number), f FLOAT, b BIT(9), u UUID, i INET6, l TEXT CHARSET latin1,
       w TEXT CHARSET utf16, e ENUM('2', 'ü'), t TIMESTAMP(6), h INT INVISIBLE DEFAULT (RAND() * 999), g INT AS (n + 1) STORED) WITH SYSTEM VERSIONING`,
    "INSERT INTO `größe` (f, b, u, i, l, w, e, t) VALUES (1.2345678, 295, UUID(), '2001:db8::12:345', 'Köln''\\\\', '🐙', 'ü', NOW(6))",
    "UPDATE `größe` SET e = '2'",
  );
  const { stdout } = await app.must(
    'database',
    'import',
    '--from',
    sourceUrl(testAccounts.admin.user),
    '--replace',
  );
  assert.match(stdout, /All rows were compared/);
  await assertShop(url);
  await assertShopSells(url);
  const all =
    'SELECT *, h, f + 0e0, row_start, NEXTVAL(number) FROM `größe` FOR SYSTEM_TIME ALL ORDER BY row_start';
  assert.deepEqual(await ask(url, all), await ask(sourceUrl('tenant:word'), all));
  const { code, stderr } = await app.run(['database', 'import', '--from', sourceUrl('tenant:hunter2')]);
  assert.deepEqual([code, stderr.includes('hunter2')], [2, false]);
});

test('a copy is one snapshot, and nothing changes if a value differs, the source is lost or an object is hidden', async () => {
  await copy(async (sql) => {
    if (sql.startsWith('-- Server'))
      await ask(sourceUrl('tenant:word'), "INSERT INTO customer (name) VALUES ('Latecomer')");
    return sql;
  });
  await assert.rejects(
    copy((sql) => sql.replace('Neil', 'Nail')),
    /differ from the source in customer[^]*unchanged/,
  );
  await ask(
    sourceUrl('tenant:word'),
    "CREATE TABLE archive SELECT REPEAT('x', 100000) AS filler FROM seq_1_to_300",
  );
  for (const moment of ['CREATE TABLE `archive`', 'INSERT INTO `archive`']) {
    const lost = copy(async (sql) => {
      if (sql.startsWith(moment)) await ask(server.url(), 'KILL USER tenant');
      return sql;
    });
    await assert.rejects(lost, /reading the source failed[^]*unchanged/);
  }
  await ask(server.url(), "GRANT SELECT ON own.* TO reader@'%' IDENTIFIED BY 'word'");
  await assert.rejects(copy(String, 'reader:word'), /Grant it SHOW VIEW, TRIGGER, EVENT, EXECUTE on `own`/);
  await ask(server.url(), "GRANT SHOW VIEW, TRIGGER, EVENT, EXECUTE ON own.* TO reader@'%'");
  await assert.rejects(copy(String, 'reader:word'), /belongs to another account/);
  assert.deepEqual(await ask(url, "SELECT 1 FROM customer WHERE name = 'Latecomer'"), []);
  await assertShop(url);
});

test('reading rows fails if the connection was lost before the query', async () => {
  const connection = await createConnection(connectionOptions(url));
  await Promise.all([once(connection, 'error'), ask(server.url(), `KILL ${connection.threadId}`)]);
  await assert.rejects(streamRows(connection, 'SELECT 1').next(), /closed state/);
});
