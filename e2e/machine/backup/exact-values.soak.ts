/** A replay must not invent values: neither through a schema change that depends on the server, nor through other settings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackupStatus } from '@holdfast/backup/status';
import { until } from '@holdfast/testing/command';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import { membersOf, readAll, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import {
  assertRefused,
  createShop,
  holdBaseBackups,
  idsIn,
  json,
  loseMachine,
  mark,
  must,
  order,
  start,
} from '@holdfast/backup/testing/shop';

const ADD_TOKEN = 'ALTER TABLE orders ADD token CHAR(36) DEFAULT UUID()';

function tokensIn(app: AppFolder, table = 'orders'): Promise<string> {
  return write(app, `SELECT GROUP_CONCAT(token ORDER BY id) FROM ${table}`);
}

async function untilExact(app: AppFolder): Promise<void> {
  let said = '';
  await until(
    () => `the present can be restored exactly: ${said}`,
    async () => {
      const { code, stdout } = await app.run(['backup', 'status']);
      said = stdout;
      return code === 0;
    },
  );
}

async function basesOf(app: AppFolder): Promise<number> {
  return (await json<{ bases: unknown[] }>(app, 'backup', 'list')).bases.length;
}

test('a restore that has to replay a dependent statement says so, and the points that it offers are exact', async () => {
  await using app = await createShop();
  await start(app);
  await write(app, 'CREATE TABLE other (id INT PRIMARY KEY)');
  await order(app, 1);
  const count = await basesOf(app);
  const hold = await holdBaseBackups(app);
  // The backup process is away meanwhile, and the statement is compressed and longer than what a transaction keeps of it.
  await readAll(app, 'SET GLOBAL log_bin_compress = ON');
  for (const { pid } of app.processes().filter(({ id }) => id === 'backup')) killNow(pid);
  await write(app, ADD_TOKEN.replace('ADD', `COMMENT '${'x'.repeat(1_500)}', ADD`));
  await until(
    'the status names the table',
    async () => (await app.status()).backup?.inexact?.table === 'orders',
  );
  assertRefused(
    await app.run(['backup', 'status']),
    1,
    /Until the next base backup has finished.* the table orders/,
  );
  const tokens = await tokensIn(app);
  const within = await mark(app);
  await write(app, 'INSERT INTO other VALUES (1)', 'ALTER TABLE other ADD chance DOUBLE DEFAULT RAND()');
  hold[Symbol.dispose]();
  await untilExact(app);
  assert.equal(await basesOf(app), count + 1);

  const asked = await app.run(['restore', '--to', within]);
  assertRefused(asked, 2, /cannot be exact[^]*orders, because .*UUID\(\).*: ALTER TABLE orders[^]*add --yes/);
  const [before = '', later = ''] = [
    ...asked.stdout.matchAll(/nearest exact point \w+ it is --to (\S+)\./g),
  ].map(([, gtid]) => gtid);
  await must(app, 'restore', '--to', before, '--table', 'orders', '--as', 'earlier');
  assert.equal(await write(app, 'SELECT * FROM earlier'), '1 note');
  await must(app, 'restore', '--to', later, '--table', 'orders', '--as', 'later');
  assert.equal(await tokensIn(app, 'later'), tokens);
  await must(app, 'restore', '--to', within, '--table', 'other');
  assertRefused(
    await app.run(['restore', '--to', within, '--table', 'orders'], 120_000),
    1,
    /not exact: orders/,
  );
  assertRefused(await app.run(['restore', '--to', within, '--yes'], 120_000), 1, /not exact: orders/);
  await idsIn(app);
  assert.notEqual(await tokensIn(app), tokens);
});

test('a replay follows the settings from a base backup to its target, whatever the file says', async () => {
  const settings = (size: number): string =>
    `settings: { innodb_ft_min_token_size: ${size}, innodb_default_row_format: ${size === 2 ? 'compact' : 'redundant'} }`;
  await using app = await createShop({
    database: `topology: single, ${settings(2)}`,
    more: 'router: { port: 0 }',
  });
  await start(app);
  await write(app, 'CREATE TABLE words (id INT PRIMARY KEY, body TEXT, FULLTEXT (body))');
  await must(app, 'backup', 'now');
  await write(
    app,
    'CREATE TABLE early (id INT PRIMARY KEY)',
    'CREATE EVENT tidy ON SCHEDULE EVERY 1 DAY DO DO 1',
  );
  await app.edit(settings(2), settings(5));
  await start(app);
  await idsIn(app);
  using _ = await holdBaseBackups(app);
  await write(app, 'CREATE TABLE late (id INT PRIMARY KEY)', "INSERT INTO words VALUES (1, 'four')");
  const facts = `SELECT GROUP_CONCAT(ROW_FORMAT ORDER BY TABLE_NAME), (SELECT STATUS FROM information_schema.EVENTS),
    (SELECT COUNT(*) FROM words WHERE MATCH (body) AGAINST ('four')) FROM information_schema.TABLES WHERE TABLE_NAME IN ('early', 'late')`;
  assert.equal(await write(app, facts), 'Compact,Redundant ENABLED 0');
  const time = await mark(app);
  await order(app, 1);
  await mark(app);
  await loseMachine(app);
  await app.edit(`, ${settings(5)}`, '');
  const said = await must(app, 'restore', '--from', '../backups', '--to', time, '--yes');
  assert.match(said, /database.settings lacks now.*innodb_default_row_format: redundant/);
  assert.match(await write(app, facts), /^Compact,Redundant ENABLED/);
});

test("the archive has the primary's values when up returns, and those of the next primary after a failover", async () => {
  await using app = await createShop({ database: 'topology: replication' });
  await start(app);
  await untilRedundant(app);
  await order(app, 1);
  const allowed = '-- holdfast: allow server-dependent to exercise base backups';
  await app.write('migrations/V2__token.sql', `${allowed}\n${ADD_TOKEN};\n`);
  await must(app, 'up', '--detach');
  await untilExact(app);
  await must(app, 'restore', '--to', 'latest', '--table', 'orders', '--as', 'first');
  assert.equal(await tokensIn(app, 'first'), await tokensIn(app));

  await untilRedundant(app);
  const { lastBase } = await json<BackupStatus>(app, 'backup', 'status');
  const { id } = (await membersOf(app)).find(({ role }) => role === 'primary') ?? {};
  for (const { pid } of app.processes().filter((one) => one.id === id)) killNow(pid);
  await until(
    'the new primary has a base backup',
    async () => ((await app.status()).backup?.lastBase ?? 0) > (lastBase ?? 0) + 1_000,
  );
  await idsIn(app);
  await must(app, 'restore', '--to', 'latest', '--table', 'orders', '--as', 'second');
  assert.equal(await tokensIn(app, 'second'), await tokensIn(app));
});
