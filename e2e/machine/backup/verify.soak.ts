/** `backup verify` compares a restore with the live database while that is written, and finds what was changed in secret. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { createConnection } from 'mysql2/promise';
import type { BackupStatus } from '@holdfast/backup/status';
import { Archive, entryName, FolderStore } from '@holdfast/backup/testing';
import { connectionOptions } from '@holdfast/mariadb';
import { BINLOG_MAGIC } from '@holdfast/mariadb-ha/backup';
import { EventSplitter } from '@holdfast/mariadb-ha/testing';
import { until } from '@holdfast/testing/command';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { readAll, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import {
  assertRefused,
  createShop,
  filesBelow,
  json,
  migratorUrl,
  must,
  order,
  start,
} from '@holdfast/backup/testing/shop';

const VERIFY_MS = 240_000;

/** Runs each statement again and again on a connection of its own. Disposing throws what has failed. */
async function keepRunning(app: AppFolder, statements: readonly string[]): Promise<AsyncDisposable> {
  const url = await migratorUrl(app);
  const over = new AbortController();
  const running = statements.map(async (sql) => {
    const connection = await createConnection(connectionOptions(url));
    try {
      while (!over.signal.aborted) for (const one of [sql, 'DO SLEEP(0.01)']) await connection.query(one);
    } finally {
      connection.destroy();
    }
  });
  const all = Promise.all(running);
  all.catch(() => undefined);
  return {
    [Symbol.asyncDispose]: () => {
      over.abort();
      return all.then(() => undefined);
    },
  };
}

/** Changes every server alike, so that only the archive differs. */
async function changeUnlogged(app: AppFolder, sql: string): Promise<void> {
  await readAll(app, 'SET sql_log_bin = 0, wsrep_on = OFF', sql);
}

async function untilBaseAfter(app: AppFolder, time: number): Promise<void> {
  await until('a base backup follows', async () => ((await app.status()).backup?.lastBase ?? 0) > time);
}

for (const database of ['topology: replication', 'topology: galera, writers: all'])
  test(`${database}: a restore equals the live database under writes, until a row is changed silently`, async () => {
    await using app = await createShop({ database });
    await start(app);
    await untilRedundant(app);
    await write(
      app,
      "INSERT INTO orders SELECT seq, 'note' FROM seq_1_to_3000",
      'CREATE SEQUENCE numbers NOCACHE INCREMENT BY 0',
      'CREATE SEQUENCE resting INCREMENT BY 0',
      'DO NEXTVAL(resting)',
      'CREATE TABLE visits (id BIGINT PRIMARY KEY)',
      `CREATE TABLE counts (id INT PRIMARY KEY, n INT) ENGINE = ${database.includes('galera') ? 'InnoDB' : 'MyISAM'}`,
      'INSERT INTO counts VALUES (1, 0)',
    );
    await using _ = await keepRunning(app, [
      'UPDATE orders SET note = UUID() WHERE id IN (1, 2900)',
      'INSERT INTO visits VALUES (NEXTVAL(numbers))',
      'UPDATE counts SET n = n + 1',
    ]);
    assert.match(await must(app, 'backup', 'verify'), /^Verified: /);
    assert.notEqual((await json<BackupStatus>(app, 'backup', 'status')).verified, undefined);

    await changeUnlogged(app, "UPDATE orders SET note = 'secret' WHERE id = 70");
    const changedAt = Date.now();
    assertRefused(
      await app.run(['backup', 'verify'], VERIFY_MS),
      1,
      /the table orders has other rows: id up to 100\n/,
    );
    assertRefused(await app.run(['backup', 'status']), 1, /differs from the live data in the table orders/);
    await untilBaseAfter(app, changedAt);
    assert.deepEqual((await json<{ verified: boolean }>(app, 'backup', 'verify')).verified, true);
  });

/** Rewrites the entry that has a text, with valid checksums, so that only its content can tell. */
async function forge(folder: string, text: string, other: string): Promise<void> {
  const archive = new Archive(new FolderStore(folder), { identities: [], recipients: [] });
  for (let number = await archive.lastNumber(); ; number -= 1) {
    const { entry, log } = await archive.open(number);
    const content = await buffer(log);
    if (!content.includes(text)) continue;
    const forged = Buffer.from(content.toString('latin1').replaceAll(text, other), 'latin1');
    for (const event of new EventSplitter().push(forged.subarray(BINLOG_MAGIC.length)))
      if (event.includes(other)) event.writeUInt32LE(crc32(event.subarray(0, -4)), event.length - 4);
    const { digest: _, ...header } = entry;
    await archive.store.remove(entryName(number));
    const reread = await archive.append(header, [forged]);
    assert.ok(reread !== undefined);
    return;
  }
}

test('a row that was changed inside the archive is found, as is every kind of definition', async () => {
  await using app = await createShop();
  const folder = join(app.path, '../backups');
  await start(app);
  await write(
    app,
    'CREATE SEQUENCE numbers',
    'CREATE TABLE people (name VARCHAR(20) PRIMARY KEY)',
    "INSERT INTO people SELECT CONCAT('person', seq) FROM seq_1_to_200",
  );
  await order(app, 1, 'paid 100');
  await must(app, 'backup', 'list');
  await forge(folder, 'paid 100', 'paid 900');
  for (const sql of [
    'CREATE VIEW recent AS SELECT 1',
    'CREATE TRIGGER audit BEFORE INSERT ON orders FOR EACH ROW DO 1',
    'CREATE TABLE unlogged (id INT)',
    'CREATE PROCEDURE tidy () DO 1',
    'CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DO 1',
    "DELETE FROM people WHERE name = 'person1'",
    'DO SETVAL(numbers, 5000)',
  ])
    await changeUnlogged(app, sql);
  const changedAt = Date.now();
  const { code, stderr } = await app.run(['backup', 'verify'], VERIFY_MS);
  assert.equal(code, 1);
  for (const found of [
    /table orders has other rows/,
    /view recent is missing/,
    /trigger audit is missing/,
    /table unlogged is missing/,
    /procedure tidy is missing/,
    /event nightly is missing/,
    /sequence numbers has another next value/,
    /table people has other rows: name up to "person/,
  ])
    assert.match(stderr, found);
  const notes = filesBelow(join(folder, 'verified')).map((path) => readFileSync(path, 'utf8'));
  assert.doesNotMatch(notes.join(), /person/);

  await untilBaseAfter(app, changedAt);
  await must(app, 'down');
  const said = await must(app, 'backup', 'verify');
  assert.match(said, /was restored[^]*Not compared: the live database/);
  assert.doesNotMatch(said, /verified/i);
});

test('schema changes during a verification are neither delayed nor mistaken for differences', async () => {
  await using app = await createShop();
  await start(app);
  await write(
    app,
    "INSERT INTO orders SELECT seq, 'note' FROM seq_1_to_50000",
    'CREATE TABLE a (id INT)',
    'CREATE TABLE z (id INT)',
    'INSERT INTO a VALUES (1)',
  );
  await using _ = await keepRunning(app, [
    'SET STATEMENT lock_wait_timeout = 10 FOR RENAME TABLE a TO b, z TO a, b TO z',
  ]);
  const { passed, differences } = await json<{ passed: boolean; differences: string[] }>(
    app,
    'backup',
    'verify',
  );
  assert.deepEqual([passed, differences], [true, []]);
});
