/** Restores every kind of object, from a base backup and from the log, in each way there is. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { write } from '@holdfast/machine/testing/database-sql';
import { differingTables, independentDump, type Dump } from '../support/independent-dump.ts';
import { answersOf, createEveryKind, fillEveryKind } from './object-types.ts';
import {
  assertRefused,
  createShop,
  holdBaseBackups,
  json,
  loseMachine,
  migratorUrl,
  must,
  restoreByHand,
  start,
} from '@holdfast/backup/testing/shop';

const SETTINGS =
  ', settings: { innodb_ft_min_token_size: 2, ft_min_word_len: 2, innodb_ft_enable_stopword: false, innodb_default_row_format: compact }';
const SETS = ['base', 'log'];

/** A restore keeps every table in its data directory. */
async function dumpOf(app: AppFolder): Promise<Dump> {
  const tables = Object.entries(await independentDump(await migratorUrl(app)));
  return Object.fromEntries(
    tables.map(([name, [definition = '', ...rows]]) => [
      name,
      [definition.replaceAll(/ DATA DIRECTORY ?= ?'[^']*'/g, ''), ...rows],
    ]),
  );
}

describe('a database with every kind of object', () => {
  let app: AppFolder;
  let folder: string;
  let hold: Disposable;
  const bases = async (): Promise<number> =>
    (await json<{ bases: unknown[] }>(app, 'backup', 'list')).bases.length;

  before(async () => {
    app = await createShop({ database: `topology: single${SETTINGS}` });
    folder = join(app.path, 'elsewhere');
    await mkdir(folder);
    await start(app);
    using _ = await holdBaseBackups(app);
    await write(app, ...createEveryKind('base', folder), ...fillEveryKind('base', 1));
    await write(
      app,
      'CREATE TABLE cache (id INT PRIMARY KEY) ENGINE = MEMORY',
      'INSERT INTO cache VALUES (1), (2)',
    );
    await write(app, `CREATE TABLE \`linked, aria\` (id INT) ENGINE = Aria DATA DIRECTORY = '${folder}'`);
    await must(app, 'backup', 'now');
  });
  after(async () => {
    hold?.[Symbol.dispose]();
    await app?.dispose();
  });

  it('names the tables that cannot be restored', async () => {
    const named =
      /the table cache has no rows after a restore[^]*the table csv_base may lack[^]*the table linked, aria is missing after a restore/;
    assert.match((await app.run(['up', '--detach'])).stderr, named);
    assert.match(await must(app, 'backup', 'status'), named);
  });

  it('is restored with the commands in the manual', async () => {
    hold = await holdBaseBackups(app);
    const count = await bases();
    await write(
      app,
      ...createEveryKind('log', folder),
      ...fillEveryKind('log', 2),
      ...fillEveryKind('base', 2),
    );
    await write(app, 'DELETE FROM cache WHERE id = 1', 'ALTER TABLE `else-where_base` FORCE');
    await write(
      app,
      "XA START 'a''b', 'c'",
      'INSERT INTO orders VALUES (1, NULL)',
      "XA END 'a''b', 'c'",
      "XA PREPARE 'a''b', 'c'",
    );
    const sql = `SELECT CONCAT_WS(' ', (SELECT total FROM view_log), (SELECT SUM(n) FROM \`else-where_base\`), double_log(1),
      (SELECT COUNT(*) FROM words_log WHERE MATCH (body) AGAINST ('ox')), (SELECT COUNT(*) FROM information_schema.EVENTS))`;
    assert.equal(await bases(), count);
    await app.write('check.sql', `${sql}; SHUTDOWN`);
    const variables = { ARCHIVE: join(app.path, '../backups'), KEY: '/dev/null' };
    assert.equal(await restoreByHand(app, variables, 'sql -N shop < ../check.sql'), await write(app, sql));
  });

  it('is restored with the same rows and query results, and reports a prepared transaction', async () => {
    await write(app, 'INSERT INTO `linked, aria` VALUES (1)');
    const dump = await dumpOf(app);
    const answers = await answersOf(await migratorUrl(app), SETS);
    const outside = await readdir(folder, { recursive: true });
    await must(app, 'backup', 'list');
    await loseMachine(app);
    const said = await must(app, 'restore', '--from', '../backups', '--yes');
    assert.match(said, /Note that the table cache has no rows/);
    assert.deepEqual(
      differingTables(dump, await dumpOf(app)).filter((name) => !/^(holdfast|csv)_/.test(name)),
      ['cache', 'linked, aria'],
    );
    assert.deepEqual(await answersOf(await migratorUrl(app), SETS), answers);
    assert.deepEqual(await readdir(folder, { recursive: true }), outside);
    const [, commit = ''] = /holdfast database shell -e "(XA COMMIT .*)"/.exec(said) ?? [];
    await must(app, 'database', 'shell', '-e', commit);
    assert.equal(await write(app, 'SELECT COUNT(*) FROM orders'), '1');
  });

  it('is verified, except for the tables that are named', async () => {
    await write(
      app,
      `CREATE TABLE linked (id INT PRIMARY KEY) DATA DIRECTORY = '${folder}'`,
      ...SETS.flatMap((set) => fillEveryKind(set, 3)),
    );
    assert.match(await must(app, 'backup', 'verify'), /^Verified[^]*Left out: the table cache/);
  });

  it('recovers single tables with their exact values and history', async () => {
    const tables = [
      'types_base',
      'prices_log',
      'periods_log',
      'wide_log',
      'merged_log',
      'numbers_log',
      "#sql a/b.c' 表`_log",
    ];
    for (const table of tables) await must(app, 'restore', '--to', 'latest', '--table', table);
    const dump = await dumpOf(app);
    for (const table of tables) {
      assert.notDeepEqual(dump[table]?.slice(1), [], table);
      assert.ok(
        JSON.stringify(dump[`${table}_restored`]?.slice(1)) === JSON.stringify(dump[table]?.slice(1)),
        table,
      );
    }
    assert.equal(await write(app, 'SELECT COUNT(*) FROM myisam_log'), '2');
    assertRefused(
      await app.run(['restore', '--to', 'latest', '--table', 'cache'], 120_000),
      2,
      /MEMORY engine/,
    );
  });
});

it('updates to a CSV table do not block the restore of the others', async () => {
  await using app = await createShop();
  await start(app);
  using _ = await holdBaseBackups(app);
  await write(app, 'CREATE TABLE sheet (id INT NOT NULL, n INT NOT NULL) ENGINE = CSV');
  for (let id = 1; id <= 20; id += 1)
    await write(app, `INSERT INTO sheet VALUES (${id}, 0)`, 'UPDATE sheet SET n = n + 1');
  await write(app, 'DELETE FROM sheet WHERE id = 3', 'INSERT INTO orders VALUES (7, NULL)');
  await must(app, 'restore', '--to', 'latest', '--table', 'orders');
  assert.equal(await write(app, 'SELECT id FROM orders_restored'), '7');
  const { code, stderr } = await app.run(['restore', '--to', 'latest', '--yes'], 120_000);
  assert.match(stderr, /the table sheet may lack/);
  assert.equal(code, 0);
});

it('a table that got its values under another name is not recovered as exact', async () => {
  await using app = await createShop();
  await start(app);
  using _ = await holdBaseBackups(app);
  await write(
    app,
    'INSERT INTO orders VALUES (1, NULL)',
    'ALTER TABLE orders ADD token CHAR(36) DEFAULT UUID()',
    'RENAME TABLE orders TO former',
    'CREATE TABLE orders LIKE former',
  );
  const { code, stderr } = await app.run(['restore', '--to', 'latest', '--table', 'former'], 120_000);
  assert.match(stderr, /The restore is not exact/);
  assert.equal(code, 1);
});
