/** Tests a server as Holdfast configures it: privileges, accounts and its data directory. */

import assert from 'node:assert/strict';
import { cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { OperationError } from '@holdfast/base';
import { initialiseDataFolder } from '../src/server/data-folder.ts';
import { makeTables } from '@holdfast/ledger/testing';
import { connectionOptions, probeDatabase } from '@holdfast/mariadb';
import { SYNC_TABLE_PRIVILEGES } from '@holdfast/mariadb/accounts';
import { ledgerTables } from '@holdfast/mariadb/tables';
import { freePort } from '@holdfast/testing/free-port';
import { databaseAnswers, startMariadb, testAccounts, type TestServer } from './mariadb.ts';
import { assertOrderAndTime } from './order-and-time.ts';
import { localHosts } from '../src/accounts/database-accounts.ts';
import { tablePrivilegesSql } from '../src/accounts/table-privileges.ts';

const searchPath = process.env['PATH'] ?? '';
const never = new AbortController().signal;
const login = { user: 'holdfast-service-login', password: 'it\'s `"\\\n%_é 🔑' };
const accounts = { ...testAccounts, database: 'a_b', services: [login] };

let server: TestServer;
before(async () => {
  server = await startMariadb(accounts);
});
after(() => server.close());

async function using<T>(url: string, work: (connection: Connection) => Promise<T>): Promise<T> {
  const connection = await createConnection(connectionOptions(url));
  try {
    return await work(connection);
  } finally {
    await connection.end();
  }
}

async function refused(url: string, sql: string): Promise<void> {
  await using(url, (connection) => assert.rejects(connection.query(sql), /denied|not allowed/i, sql));
}

test('a service reads, writes, locks and truncates tables, and may not alter the schema, the migrations’ tables or the server', async () => {
  await using(server.url(), async (admin) => {
    for (const sql of [
      'CREATE TABLE t (id INT PRIMARY KEY) WITH SYSTEM VERSIONING',
      'CREATE TABLE plain (id INT PRIMARY KEY)',
      'CREATE TABLE holdfast_migration (id INT PRIMARY KEY)',
      'CREATE TABLE holdfast_migration_lease (id INT PRIMARY KEY)',
      'CREATE VIEW history AS SELECT * FROM holdfast_migration',
      'CREATE VIEW seen AS SELECT * FROM t',
      ...tablePrivilegesSql(accounts, localHosts),
      SYNC_TABLE_PRIVILEGES,
    ])
      await admin.query(sql);
  });
  const url = server.urlOf(login);
  await using(url, async (connection) => {
    await connection.query('INSERT INTO t VALUES (1)');
    await connection.query('UPDATE t SET id = 2');
    await connection.query('CREATE TEMPORARY TABLE mine SELECT * FROM t');
    await connection.query('DELETE FROM t');
    await connection.query('DELETE HISTORY FROM t');
    await connection.query('SHOW CREATE VIEW seen');
    await connection.query('DELETE FROM seen');
    await connection.query('SELECT * FROM holdfast_migration');
    await connection.query('LOCK TABLES plain WRITE');
    await connection.query('TRUNCATE plain');
  });
  for (const sql of [
    'DROP VIEW seen',
    'CREATE TABLE u (id INT)',
    'ALTER TABLE t ADD x INT',
    'TRUNCATE holdfast_migration',
    ...['holdfast_migration', 'holdfast_migration_lease', 'history'].flatMap((table) => [
      `INSERT INTO ${table} VALUES (1)`,
      `UPDATE ${table} SET id = 2`,
      `DELETE FROM ${table}`,
    ]),
    'SELECT * FROM mysql.global_priv',
    'SET GLOBAL read_only = 1',
    'CREATE USER x',
    "SELECT 'x' INTO OUTFILE '/tmp/x'",
  ]) {
    await refused(url, sql);
  }
  await using(server.url(), async (admin) => {
    await admin.query('DROP TABLE holdfast_migration, holdfast_migration_lease');
    await admin.query(SYNC_TABLE_PRIVILEGES);
  });
});

test('a lock timeout undoes one statement, and the transaction continues', async () => {
  await using(server.url(), async (holder) => {
    await holder.query('CREATE TABLE accounts (id INT PRIMARY KEY) SELECT 1 AS id');
    await holder.query('START TRANSACTION');
    await holder.query('SELECT * FROM accounts WHERE id = 1 FOR UPDATE');
    await using(server.urlOf(login), async (service) => {
      await service.query('START TRANSACTION');
      await service.query('INSERT INTO accounts VALUES (2)');
      await assert.rejects(service.query('SELECT * FROM accounts WHERE id = 1 FOR UPDATE NOWAIT'), {
        errno: 1205,
      });
      await service.query('COMMIT');
      assert.deepEqual((await service.query('SELECT id FROM accounts'))[0], [{ id: 1 }, { id: 2 }]);
    });
  });
});

test('a service may use time zones by their names', async () => {
  await using(server.urlOf(login), async (connection) => {
    await connection.query("SET time_zone = 'America/New_York'");
    const sql =
      "SELECT NOW() < UTC_TIMESTAMP() AS behind, CONVERT_TZ('2026-07-01 12:00:00', 'UTC', 'Europe/Berlin') AS t";
    const [rows] = await connection.query({ sql, dateStrings: true });
    assert.deepEqual(rows, [{ behind: 1, t: '2026-07-01 14:00:00' }]);
  });
});

test('no account reaches a database whose name only looks alike', async () => {
  await using(server.url(), (admin) =>
    admin.query('CREATE DATABASE IF NOT EXISTS `axb`').then(() => admin.query('CREATE TABLE axb.t (id INT)')),
  );
  await refused(server.urlOf(login), 'SELECT * FROM axb.t');
  await refused(server.urlOf(accounts.migrator), 'SELECT * FROM axb.t');
});

test('the migrator changes the schema, and may not grant its privileges', async () => {
  const url = server.urlOf(accounts.migrator);
  await using(url, async (connection) => {
    await connection.query('CREATE TABLE m (id INT)');
    await connection.query('CREATE TRIGGER m_i BEFORE INSERT ON m FOR EACH ROW SET NEW.id = 1');
    await connection.query('CREATE VIEW v AS SELECT * FROM m');
    await connection.query('CREATE PROCEDURE p() SELECT 1');
    await connection.query('CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM m');
    await connection.query('DROP TABLE m');
  });
  await refused(url, `GRANT SELECT ON a_b.* TO '${login.user}'@'localhost'`);
  await refused(url, 'CREATE DATABASE other');
});

test('ordering, time and numbering match the manual for a single server', async () => {
  const url = server.urlOf(accounts.migrator);
  await assertOrderAndTime({ writes: url, reads: url }, 'single');
});

test('no account logs in without a password', async () => {
  const [rows] = await using(server.url(), (admin) =>
    admin.query<RowDataPacket[]>('SELECT DISTINCT User AS user FROM mysql.global_priv ORDER BY User'),
  );
  assert.deepEqual(
    rows.map((row) => String(row['user'])),
    ['holdfast', 'holdfast-migrator', 'holdfast-service-login', 'mariadb.sys'],
  );
  const answer = await probeDatabase(server.urlOf({ user: 'root', password: '' }), 5_000, never);
  assert.ok(!answer.answers && answer.refused);
});

test('a restart changes a password, adds and removes services, and leaves other accounts alone', async () => {
  await using(server.url(), (admin) => admin.query("CREATE USER mine@localhost IDENTIFIED BY 'x'"));
  const rotated = { user: login.user, password: 'new' };
  const shop = { user: 'holdfast-service-shop', password: 'shop' };
  const answers = (account: { user: string; password: string }): Promise<boolean> =>
    databaseAnswers(server.urlOf(account), 5_000, never);
  await server.stop();
  await server.start({ ...accounts, services: [rotated, shop] });
  assert.deepEqual([await answers(login), await answers(rotated), await answers(shop)], [false, true, true]);
  await server.stop();
  await server.start(accounts);
  assert.deepEqual([await answers(login), await answers(rotated), await answers(shop)], [true, false, false]);
  const [rows] = await using(server.url(), (admin) =>
    admin.query<RowDataPacket[]>("SELECT User FROM mysql.global_priv WHERE User = 'mine'"),
  );
  assert.equal(rows.length, 1);
});

test("a service changes the ledger's tables by no statement, and through no view", async () => {
  await using(server.url(), async (admin) => {
    await makeTables(admin);
    await admin.query('CREATE VIEW items AS SELECT * FROM holdfast_ledger_item');
    await admin.query('CREATE VIEW nested AS SELECT * FROM items');
    await admin.query('CREATE VIEW harmless AS SELECT * FROM plain');
    await admin.query(SYNC_TABLE_PRIVILEGES);
  });
  const url = server.urlOf(login);
  for (const table of ledgerTables) await refused(url, `TRUNCATE ${table}`);
  await refused(url, 'UPDATE nested SET payload = NULL');
  await using(url, (service) => service.query('DELETE FROM harmless'));
});

test('a probe ends in time when nothing responds, and when it is aborted', async () => {
  const closed = `mysql://u:p@127.0.0.1:${await freePort()}/x`;
  const answer = await probeDatabase(closed, 5_000, never);
  assert.ok(!answer.answers && !answer.refused && /ECONNREFUSED/.test(answer.reason));
  assert.equal(await databaseAnswers(server.url(), 5_000, AbortSignal.abort()), false);
});

test("a data directory is complete or absent, and a killed installer's leftovers are removed", async () => {
  const parent = await mkdtemp(join(tmpdir(), 'holdfast data-'));
  try {
    const folder = join(parent, 'the data');
    await cp(import.meta.dirname, `${folder}.unfinished-abc`, { recursive: true });
    const stop = new AbortController();
    const stopped = initialiseDataFolder({ folder, searchPath, signal: stop.signal });
    stop.abort();
    await assert.rejects(stopped, { name: 'AbortError' });
    assert.equal(await initialiseDataFolder({ folder, searchPath, signal: never }), true);
    assert.equal(await initialiseDataFolder({ folder, searchPath, signal: never }), false);
    assert.deepEqual(await readdir(parent), ['the data']);
  } finally {
    await rm(parent, { recursive: true, force: true });
  }
});

test('an installer that fails is reported with its output, and leaves nothing', async () => {
  const parent = await mkdtemp(join(tmpdir(), 'holdfast-data-'));
  try {
    const script = '#!/bin/sh\necho "FATAL ERROR: the disk is full" >&2\nexit 1\n';
    await writeFile(join(parent, 'mariadb-install-db'), script, { mode: 0o755 });
    await assert.rejects(
      initialiseDataFolder({ folder: join(parent, 'data'), searchPath: parent, signal: never }),
      (error) =>
        error instanceof OperationError &&
        error.cause instanceof Error &&
        /disk is full/.test(error.cause.message),
    );
    assert.deepEqual(await readdir(parent), ['mariadb-install-db']);
  } finally {
    await rm(parent, { recursive: true, force: true });
  }
});
