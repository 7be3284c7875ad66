/** A replica site through everything that can happen to either site. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { InstalledMariadb } from '@holdfast/testing/installed-mariadb';
import { answersOf, createEveryKind, fillEveryKind } from '../backup/object-types.ts';
import {
  ageKey,
  assertRefused,
  filesBelow,
  idsIn,
  mark,
  migratorUrl,
  must,
  order,
  untilBackup,
} from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import {
  caughtUp,
  rangeOf,
  contentAt,
  createSite,
  FOLLOW,
  Orders,
  startPrimary,
  untilSite,
  WITHIN,
} from './sites.ts';
import { adminUrls, write, readAll, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { S3Server, BUCKET } from '@holdfast/backup/testing/s3-server';

async function startSites(
  resources: AsyncDisposableStack,
  topologies: readonly [string, string],
  more: object = {},
) {
  const s3 = resources.use(await S3Server.start());
  const options = { backup: { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint, ...more }, env: s3.env };
  const east = resources.use(await createSite({ ...options, topology: topologies[0] }));
  const mariadb = resources.use(await InstalledMariadb.create('10.11'));
  const env = { ...s3.env, PATH: mariadb.path };
  const west = resources.use(await createSite({ ...options, env, topology: topologies[1] }));
  const url = await startPrimary(east, west);
  assertRefused(await west.run(['site', 'follow']), 2, /--key FILE/);
  await must(west, ...FOLLOW);
  assert.ok((await fetch(`${url}order/9000`, { method: 'POST' })).ok);
  return { s3, east, west, url, mariadb };
}

/** Pauses a Galera replica as the end of a clone does, just when it applies a schema change. */
async function changeDuringClone(
  primary: AppFolder,
  replica: AppFolder,
  mariadb: InstalledMariadb,
): Promise<void> {
  await untilRedundant(replica);
  const marker = join(mariadb.folder, 'applying');
  await mariadb.script(
    'mariadb-binlog',
    `touch '${marker}'; while [ -e '${marker}' ]; do sleep 0.1; done; exec /usr/bin/mariadb-binlog "$@"`,
  );
  await write(primary, 'CREATE TABLE during_clone (id INT PRIMARY KEY) SELECT 1 AS id');
  await until('it applies the change', WITHIN, async () => existsSync(marker));
  const copier = await createConnection((await adminUrls(replica))[0] ?? assert.fail());
  try {
    for (const stage of ['START', 'BLOCK_COMMIT']) await copier.query(`BACKUP STAGE ${stage}`);
    rmSync(marker);
    await until('it tries again', WITHIN, async () => existsSync(marker));
    await copier.query('BACKUP STAGE END');
  } finally {
    copier.destroy();
  }
  await mariadb.install('10.11');
  await caughtUp(primary, replica);
  assert.equal(await idsIn(replica, 'during_clone'), '1');
}

describe('two single servers with an encrypted archive', () => {
  const resources = new AsyncDisposableStack();
  let east: AppFolder;
  let west: AppFolder;
  let url: string;
  let s3: S3Server;
  const volume = (site: AppFolder, path = ''): string => join(site.state.volumes, 'files', path);

  before(async () => {
    ({ east, west, url, s3 } = await startSites(resources, ['single', 'single'], {
      encrypt: [ageKey().recipient],
    }));
  });
  after(() => resources.disposeAsync());

  it('applies every kind of object and transaction without a base backup', async () => {
    const range = await rangeOf(west);
    // Both sites would share a DATA DIRECTORY here, and CSV tables cannot be replayed.
    const statements = [...createEveryKind('a', ''), ...fillEveryKind('a', 1), ...fillEveryKind('a', 2)];
    await write(east, ...statements.filter((sql) => !/else-?where|csv_/.test(sql)));
    await write(
      east,
      'BEGIN',
      "INSERT INTO orders VALUES (1, 'a')",
      'SAVEPOINT s',
      'DELETE FROM orders',
      'ROLLBACK TO s',
      'COMMIT',
    );
    await write(
      east,
      "XA START 'x'",
      "INSERT INTO orders VALUES (2, 'b')",
      "XA END 'x'",
      "XA PREPARE 'x'",
      "XA COMMIT 'x'",
    );
    await write(east, 'CREATE TABLE copy AS SELECT * FROM orders', 'CREATE TABLE ticks (id SERIAL)');
    await write(
      east,
      'CREATE TABLE bulk (note TEXT)',
      "INSERT INTO bulk SELECT REPEAT('x', 1000) FROM seq_1_to_20000",
    );
    await write(east, 'CREATE EVENT tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO ticks VALUES ()');
    await must(east, 'ledger', 'erase', 'orders', '1');
    await caughtUp(east, west);
    assert.equal(await rangeOf(west), range, await must(west, 'logs', 'backup'));
    assert.deepEqual(
      await answersOf(await migratorUrl(west), ['a']),
      await answersOf(await migratorUrl(east), ['a']),
    );
    const logged = filesBelow(west.state.database)
      .filter((path) => /binlog\.\d+$/.test(path))
      .map((path) => readFileSync(path));
    assert.deepEqual(
      ['bulk', "BINLOG '"].map((text) => Buffer.concat(logged).includes(text)),
      [true, false],
    );
    assert.match(await must(west, 'drill', 'lose-site'), /PASS/);
  });

  it('follows files that change their kind, or go', async () => {
    writeFileSync(volume(east, 'a'), 'file');
    mkdirSync(volume(east, 'b/c'), { recursive: true });
    await until(
      'they have arrived',
      WITHIN,
      async () => statSync(volume(west, 'b/c'), { throwIfNoEntry: false }) !== undefined,
    );
    for (const name of ['a', 'b']) rmSync(volume(east, name), { recursive: true });
    symlinkSync('a/d', volume(east, 'b'));
    mkdirSync(volume(east, 'a'));
    writeFileSync(volume(east, 'a/d'), 'deep');
    chmodSync(volume(east, 'a'), 0o550);
    await until(
      'they have changed',
      WITHIN,
      async () => statSync(volume(west, 'a'), { throwIfNoEntry: false })?.mode === 0o40550,
    );
    assert.deepEqual(
      [readlinkSync(volume(west, 'b')), readFileSync(volume(west, 'b'), 'utf8')],
      ['a/d', 'deep'],
    );
  });

  it('starts again after computed values, a restore and a difference', async () => {
    const time = await mark(east);
    await write(east, 'ALTER TABLE copy ADD token CHAR(36) DEFAULT UUID()');
    await caughtUp(east, west);
    const tokens = 'SELECT GROUP_CONCAT(token ORDER BY id) FROM copy';
    assert.equal(await write(west, tokens), await write(east, tokens));
    await must(east, 'restore', '--to', time, '--yes');
    await caughtUp(east, west);
    assert.equal(await idsIn(west), await idsIn(east));
    await readAll(west, 'DELETE FROM orders WHERE id = 1');
    assertRefused(await west.run(['database', 'verify', '--site'], WITHIN), 1, /table orders has other rows/);
    await caughtUp(east, west);
    assert.equal(await idsIn(west), await idsIn(east));
  });

  it('is promoted by force, and the old site returns closed, keeps its own writes and follows', async () => {
    const { origin } = await contentAt(url);
    s3.behaviour = 'frozen';
    assert.ok((await fetch(`${url}order/9001`, { method: 'POST' })).ok);
    await until(
      'nothing runs',
      WITHIN,
      async () => east.processes().map(({ pid }) => killNow(pid)).length === 0,
    );
    s3.behaviour = 'correct';
    assertRefused(
      await west.run(['site', 'promote', '--force']),
      2,
      /loses what the primary site has not archived[^]*--yes/,
    );
    assert.match(await must(west, 'site', 'promote', '--force', '--yes'), /new origins/);
    const ticks = await idsIn(west, 'ticks');
    await until('events run', WITHIN, async () => (await idsIn(west, 'ticks')) !== ticks);
    await must(east, 'up', '--detach');
    assertRefused(
      await east.run(['site', 'status']),
      1,
      /has [1-9]\d* transactions after .* the archive lacks/,
    );
    assert.match(await idsIn(east), /9001/);
    await assert.rejects(order(east, 3), /READ ONLY/);
    const content = await contentAt(url);
    assert.deepEqual([content.origin === origin, content.rows.includes(9001)], [false, false]);
    assertRefused(await east.run(FOLLOW), 2, /set aside/);
    const { stderr } = await east.run([...FOLLOW, '--yes'], WITHIN);
    const kept = /former data stays in (\S+)/.exec(stderr)?.[1] ?? assert.fail(stderr);
    assert.ok(statSync(join(kept, 'shop/orders.ibd')).isFile());
    assert.ok(filesBelow(volume(east)).some((path) => path.endsWith('replaced/9001')));
    await caughtUp(west, east);
  });

  it('stays behind by its delay, and is promoted to just before a mistake', async () => {
    await east.edit('  site:\n', '  site:\n    delay: 1h\n');
    await must(east, 'up', '--detach');
    const range = await rangeOf(east);
    await order(west, 4);
    const ids = await idsIn(west);
    await write(west, 'DROP TABLE orders');
    // An entry with computed values cannot be applied in part, so the mistake gets one of its own.
    await mark(west);
    writeFileSync(volume(west, 'late'), 'late');
    await write(west, 'ALTER TABLE copy ADD token CHAR(36) DEFAULT UUID()');
    await must(west, 'backup', 'now');
    await mark(west);
    assert.match(
      await must(east, 'drill', 'lose-site'),
      /last [1-9]\d* transactions? and [1-9]\d* files?\. That took a whole restore/,
    );
    assert.notEqual(await idsIn(east), ids);
    await must(east, 'site', 'promote', '--before', 'DROP TABLE orders', '--yes');
    assert.deepEqual([await idsIn(east), await rangeOf(east)], [ids, range]);
    await untilBackup(east);
    // The former primary site already follows for a moment, before it reads the entry that makes it restore.
    await until('the dropped table is back', WITHIN, () => idsIn(west).then(Boolean, () => false));
    await untilSite(west, 'following');
    await caughtUp(east, west);
  });

  it('takes the archive back when the site that was promoted by force is lost', async () => {
    await must(west, 'site', 'promote', '--force', '--yes');
    await untilSite(east, 'diverged');
    await must(west, 'down');
    assertRefused(
      await east.run(['site', 'promote', '--force', '--yes']),
      2,
      /holdfast backup now --take-over/,
    );
    await must(east, 'backup', 'now', '--take-over');
    await untilBackup(east);
    await until(
      'it takes orders',
      WITHIN,
      async () => (await fetch(`${url}order/9002`, { method: 'POST' })).ok,
    );
    await must(east, 'backup', 'verify');
  });
});

it('refuses a replica that could not serve, and finishes a promotion whose command and processes are killed', async () => {
  await using resources = new AsyncDisposableStack();
  const { east, west, url } = await startSites(resources, ['single', 'single']);
  await using orders = new Orders(url);
  const change = 'migrations/V2__price.sql';
  await west.write(change, 'ALTER TABLE missing ADD price INT;');
  assertRefused(await west.run(['site', 'status']), 1, /V2__price.sql:1 fails in a dry run .*doesn't exist/);
  await west.write(change, 'SET @a = 1; ALTER TABLE orders ADD UNIQUE (note(10));');
  assertRefused(await west.run(['site', 'promote']), 2, /V2__price.sql:1 may fail on the existing rows/);
  await west.write(change, 'ALTER TABLE orders ADD price INT;');
  await must(west, 'site', 'status');
  rmSync(join(west.path, change));

  // A delay hides the contract until the promotion has caught up.
  await west.edit('  site:\n', '  site:\n    delay: 1h\n');
  await must(west, 'up', '--detach');
  const contract = '-- holdfast: contract\nALTER TABLE orders ADD price INT;\n';
  await east.write(change, contract);
  await must(east, 'up', '--detach');
  await until('the contract is applied', WITHIN, () =>
    write(east, 'SELECT MAX(price) FROM orders').then(
      () => true,
      () => false,
    ),
  );
  await mark(east);
  assertRefused(
    await west.run(['site', 'promote'], WITHIN),
    2,
    /Checking again[^]*V2__price.sql is applied but/,
  );
  assertRefused(await west.run(['site', 'status']), 1, /promotion +failed at[^]*could not serve/);
  await orders.check();

  await west.write(change, contract);
  const command = west.start(['site', 'promote'], WITHIN);
  const backup = west.pids()['backup'] ?? assert.fail();
  await until('the primary site is asked', WITHIN, async () =>
    (await must(east, 'logs', 'backup')).includes('asks to be promoted'),
  );
  command.signal('SIGKILL');
  killNow(backup);
  await west.killController();
  await untilSite(east, 'released');
  await must(west, 'up', '--detach');
  await orders.check();
  assert.match(await must(west, 'site', 'promote'), /already[^]*This site serves/);
});

it('moves between replication and Galera and back, through a failover at each site', async (t) => {
  await using resources = new AsyncDisposableStack();
  const { east, west, url, mariadb } = await startSites(resources, ['replication', 'galera']);
  await using orders = new Orders(url);
  for (const [from, to] of [
    [east, west],
    [west, east],
  ] as const) {
    const range = await rangeOf(to);
    await write(from, `CREATE TABLE more_${range} (id INT PRIMARY KEY)`);
    // The replica applies such rows in one transaction, although each has its own settings.
    await write(
      from,
      `CREATE TABLE child_${range} (id INT PRIMARY KEY, parent INT REFERENCES more_${range} (id) ON DELETE CASCADE)`,
      'SET unique_checks = 0, foreign_key_checks = 0',
      `INSERT INTO more_${range} VALUES (1), (2)`,
      'SET unique_checks = 1, foreign_key_checks = 1',
      `INSERT INTO child_${range} VALUES (1, 1), (2, 2)`,
      `UPDATE child_${range} SET id = id + 2`,
      `DELETE FROM more_${range} WHERE id = 1`,
    );
    await caughtUp(from, to);
    assert.equal(await idsIn(to, `child_${range}`), '4');
    if (to === west) await changeDuringClone(from, to, mariadb);
    for (const site of from === east ? [from, to] : []) {
      await until(
        'it has a standby',
        WITHIN,
        async () => (await site.run(['database', 'status'])).code === 0,
      );
      killNow(
        (await site.status()).database.members?.find(({ role }) => role === 'primary')?.pid ?? assert.fail(),
      );
      await orders.check();
    }
    await must(to, 'site', 'promote');
    t.diagnostic(`writes paused for ${(await orders.check()).pause} ms`);
    assert.equal(await rangeOf(to), range, await must(to, 'logs', 'backup'));
    await untilSite(from, 'following');
    await untilBackup(to);
  }
  for (const site of [east, west]) await must(site, 'database', 'verify');
  await must(east, 'backup', 'verify');
});
