/** Migrations, lint and the check before a topology change find unsafe tables, however a statement makes them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { readSchema } from '../src/schema/fingerprint.ts';
import { lintMigrations } from '../src/lint/lint-migrations.ts';
import { describeProgress } from '../src/progress.ts';
import { verifySchema } from '../src/verify.ts';
import { storedTables } from '@holdfast/mariadb-ha/server';
import { definedTable, tablesIn, tablesQuery } from '@holdfast/mariadb/tables';
import { startVerb } from '@holdfast/testing/command';
import { lintFolder } from './lint-folder.ts';
import { setOf, sharedServer, withDatabase } from './support.ts';

// This option makes the migrator treat the server as a replication member.
const server = await sharedServer(undefined, ['--report-host=member']);
const shadow = { temporary: await lintFolder(), searchPath: process.env['PATH'] ?? '' };
const signal = new AbortController().signal;

test('lint names each table that pending files leave unsafe, at the statement that made it so', async () => {
  const set = setOf({
    'V1__applied.sql': `CREATE TABLE old (id INT PRIMARY KEY) ENGINE=MyISAM;
CREATE TABLE good (id INT PRIMARY KEY);
CREATE TABLE keyed (id INT PRIMARY KEY);`,
    'V2__pending.sql': `CREATE TABLE alike LIKE old;
ALTER TABLE good ENGINE=Aria;
ALTER TABLE keyed DROP PRIMARY KEY;
CREATE TABLE selected AS SELECT id FROM old;
ALTER TABLE old ADD n INT, RENAME TO older;
CREATE TABLE early (id INT) ENGINE=MEMORY;
CREATE TEMPORARY TABLE scratch (id INT) ENGINE=MEMORY;
CREATE TABLE moved (id INT PRIMARY KEY) ENGINE=MEMORY;
RENAME TABLE moved TO arrived;
ALTER TABLE early ENGINE=InnoDB, ADD PRIMARY KEY (id);`,
  });
  const found = async (topology?: 'replication' | 'galera'): Promise<string[]> =>
    (await lintMigrations({ set, shadow, from: '1', signal, topology })).findings
      .filter(({ rule }) => rule === 'unsafe-engine' || rule === 'no-primary-key')
      .map(({ line, severity, rewrite }) => `${line} ${severity} ${rewrite.replace(/ \(.*/, '')}`);
  const expected = (keyless: string): string[] => [
    '1 error ALTER TABLE `alike` ENGINE=InnoDB',
    '2 error ALTER TABLE `good` ENGINE=InnoDB',
    `3 ${keyless} ALTER TABLE \`keyed\` ADD PRIMARY KEY`,
    `4 ${keyless} ALTER TABLE \`selected\` ADD PRIMARY KEY`,
    '8 error ALTER TABLE `arrived` ENGINE=InnoDB',
  ];
  assert.deepEqual(await found('galera'), expected('error'));
  assert.deepEqual(await found('replication'), expected('warning'));
  assert.deepEqual(await found(), []);
});

test('statements that depend on the server get a warning from lint, and run and verify as any other', async () => {
  const files = {
    'V1__orders.sql': 'CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2);',
    'V2__tokens.sql': `ALTER TABLE orders ADD token CHAR(36) NOT NULL DEFAULT UUID();
ALTER TABLE orders ADD created TIMESTAMP DEFAULT CURRENT_TIMESTAMP;
EXECUTE IMMEDIATE 'ALTER TABLE orders ADD luck DOUBLE DEFAULT RAND()';
ALTER TABLE orders ADD host TEXT DEFAULT @@port, ADD seen DATETIME(6) DEFAULT SYSDATE(6);
ALTER IGNORE TABLE orders ADD n INT AUTO_INCREMENT UNIQUE;
ALTER TABLE orders ADD SYSTEM VERSIONING;`,
  };
  const set = setOf(files);
  const { findings } = await lintMigrations({ set, shadow, from: '1', signal });
  assert.deepEqual(
    findings.filter(({ severity }) => severity === 'error'),
    [],
  );
  assert.deepEqual(
    findings.filter(({ rule }) => rule === 'server-dependent').map(({ line }) => line),
    [1, 3, 4, 5, 6],
  );
  await withDatabase(server, async ({ run, rows, url }) => {
    await run(set, { shadow });
    assert.equal((await rows('SELECT DISTINCT token FROM orders')).length, 2);
    assert.deepEqual((await verifySchema({ url, set, shadow, signal })).drift, []);
  });
});

test('a statement that depends on the server is refused while users can read its rows', async () => {
  await withDatabase(server, async ({ run, rows }) => {
    const first = {
      'V1__orders.sql': `CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1);
CREATE TABLE empty (id INT PRIMARY KEY);`,
    };
    await run(setOf(first), { shadow });
    const next = (sql: string): Promise<unknown> => run(setOf({ ...first, 'V2__next.sql': sql }), { shadow });
    const token = 'ADD token CHAR(36) DEFAULT UUID()';
    for (const sql of [
      `ALTER TABLE orders ${token}`,
      `ALTER IGNORE TABLE orders MODIFY id BIGINT AUTO_INCREMENT, ${token}`,
      `EXECUTE IMMEDIATE 'ALTER TABLE orders ${token}'`,
    ])
      await assert.rejects(next(sql), /V2__next.sql:1.*a failover would change/s);
    assert.deepEqual(await rows('SELECT * FROM orders'), [[1]]);
    await next(`ALTER TABLE empty ${token};
ALTER TABLE orders MODIFY id BIGINT AUTO_INCREMENT;
-- holdfast: allow server-dependent nobody reads it yet
ALTER TABLE orders ${token};`);
  });
});

test('a run is refused before its first statement, unless a later file fixes the table', async () => {
  await withDatabase(server, async ({ run, rows }) => {
    const first = {
      'V1__tables.sql': `CREATE TABLE visits (n INT);
CREATE TABLE hits (id INT AUTO_INCREMENT PRIMARY KEY, twice INT INVISIBLE DEFAULT 7) ENGINE=MEMORY;
INSERT INTO hits (id, twice) VALUES (5, 10);`,
    };
    await assert.rejects(
      run(setOf(first), { shadow }),
      /V1__tables.sql:2: .*ALTER TABLE `hits` ENGINE=InnoDB/,
    );
    assert.deepEqual(await rows("SHOW TABLES LIKE 'visits'"), []);

    const said: string[] = [];
    const fixed = setOf({ ...first, 'V5__fix.sql': 'ALTER TABLE hits ENGINE=InnoDB;' });
    await run(fixed, { shadow, progress: (event) => said.push(describeProgress(event)) });
    assert.match(said.join('\n'), /V1__tables.sql:1: warning: table `visits` has no primary key/);
    assert.deepEqual(await rows('SELECT id, twice FROM hits'), [[5, 10]]);
  });
});

test('a table that a file has allowed blocks no later migration', async () => {
  await withDatabase(server, async ({ run }) => {
    const first = {
      'V1__old.sql':
        '-- holdfast: allow unsafe-engine a cache\nCREATE TABLE old (id INT PRIMARY KEY) ENGINE=MyISAM;',
    };
    await run(setOf(first), { shadow });
    const { applied } = await run(setOf({ ...first, 'V2__more.sql': 'ALTER TABLE old ADD n INT;' }), {
      shadow,
    });
    assert.equal(applied.length, 1);
  });
});

test('the server, its data directory and the definitions agree on each table', async () => {
  await withDatabase(server, async ({ admin, url }) => {
    const tables = {
      a_primary: ['(id INT PRIMARY KEY)', 'InnoDB', true],
      b_unique: ['(a INT NOT NULL, `b, c` INT NOT NULL, UNIQUE (a, `b, c` DESC))', 'InnoDB', true],
      c_nullable: ["(a INT COMMENT 'is NOT NULL', UNIQUE (a))", 'InnoDB', false],
      d_prefix: ['(a VARCHAR(90) NOT NULL, UNIQUE (a(5)))', 'InnoDB', false],
      e_hashed: ['(a TEXT NOT NULL, UNIQUE (a))', 'InnoDB', false],
      f_versioned: ['(id INT) WITH SYSTEM VERSIONING', 'InnoDB', false],
      g_parts: ['(id INT PRIMARY KEY) ENGINE=MyISAM PARTITION BY HASH (id) PARTITIONS 2', 'MyISAM', true],
      'h-bücher': ['(id INT PRIMARY KEY) ENGINE=MEMORY', 'MEMORY', true],
      i_csv: ['(id INT NOT NULL) ENGINE=CSV', 'CSV', false],
      j_aria: ['(id UUID PRIMARY KEY) ENGINE=Aria', 'Aria', true],
    } as const;
    for (const [name, [sql]] of Object.entries(tables)) await admin.query(`CREATE TABLE \`${name}\` ${sql}`);
    await admin.query('CREATE VIEW seen AS SELECT 1 AS n');
    await admin.query('CREATE SEQUENCE numbers');
    const expected = Object.entries(tables).map(([name, [, engine, hasKey]]) => ({ name, engine, hasKey }));

    assert.deepEqual(tablesIn((await admin.query<RowDataPacket[]>(tablesQuery('app')))[0]), expected);
    const place = { ...shadow, scratch: shadow.temporary };
    assert.deepEqual(await storedTables(server.configuration.paths.data, 'app', place), expected);
    const schema = await readSchema(admin, 'app');
    assert.deepEqual(
      expected.map(({ name }) => definedTable(name, schema.get(`table ${name}`) ?? '')),
      expected,
    );

    const check = startVerb(['migrate', 'check-tables', '--topology', 'galera'], { DATABASE_URL: url });
    assert.equal((await check.ended).code, 1);
    assert.match(check.output(), /error: table `j_aria` .* ALTER TABLE `j_aria` ENGINE=InnoDB/);
  });
});
