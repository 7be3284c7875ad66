/** Tests servers that refuse: a missing privilege, a read-only server, a backup's locks, and no shadow of the same series. */

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { OperationError } from '@holdfast/base';
import { until } from '@holdfast/testing/until';
import { prepareLease } from '../src/locks/lease.ts';
import { MigrationFailure } from '../src/migration-failure.ts';
import { migrationStatus } from '../src/migration-status.ts';
import { setOf, sharedServer, withDatabase, withFilledDatabase, type TestDatabase } from './support.ts';

const server = await sharedServer();

const set = setOf({
  'V1__t.sql': 'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);',
  'V2__n.sql': 'ALTER TABLE t ADD n INT NOT NULL DEFAULT 5;\nINSERT INTO t VALUES (2, 2);',
});
const whole = [
  [1, 5],
  [2, 2],
];

test('a missing privilege is reported with the statement that needs it, and the run resumes once it is granted', () =>
  withDatabase(server, async ({ admin, run, rows }) => {
    const account = { user: 'little', password: 'little-password' };
    await admin.query(`CREATE OR REPLACE USER little IDENTIFIED BY '${account.password}'`);
    await admin.query('GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON app.* TO little');
    const url = server.urlOf(account);
    await assert.rejects(run(set, { url }), (error) => {
      assert.ok(error instanceof MigrationFailure, String(error));
      assert.match(error.message, /^V2__n\.sql:1: ALTER command denied to user 'little'@/);
      return !error.mayPass;
    });
    const { state, applied } = await migrationStatus({ url, set });
    assert.deepEqual([state, applied], ['failed', 1]);
    await admin.query('GRANT ALTER ON app.* TO little');
    await run(set, { url });
    assert.deepEqual(await rows('SELECT * FROM t ORDER BY id'), whole);
  }));

/** Ends the backup once a statement has waited for it for longer than a migration's own would. */
async function outlastBackup({ admin, rows }: TestDatabase, running: Promise<unknown>): Promise<void> {
  const waiting = `SELECT 1 FROM information_schema.PROCESSLIST
    WHERE STATE = 'Waiting for backup lock' AND TIME_MS > 1500 AND INFO RLIKE 'CREATE TABLE|COMMIT'`;
  let hasEnded = false;
  const ended = Promise.allSettled([running]).then(() => (hasEnded = true));
  await until('the migrator waits', 60_000, async () => hasEnded || (await rows(waiting)).length > 0);
  await admin.query('BACKUP STAGE END');
  await ended;
  await running;
}

test('a base backup delays the creation of the journal and its commits, and fails neither', () =>
  withDatabase(server, async (database) => {
    const { admin, run, rows } = database;
    const first = { 'V1__t.sql': 'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);' };
    await prepareLease(admin, 'app');
    for (const stage of ['START', 'BLOCK_DDL']) await admin.query(`BACKUP STAGE ${stage}`);
    await outlastBackup(database, run(setOf(first)));

    // A row lock keeps the next statement running until the backup has blocked commits.
    await withFilledDatabase(server, async ({ admin: holder }) => {
      for (const sql of ['BEGIN', 'SELECT * FROM app.t FOR UPDATE']) await holder.query(sql);
      const running = run(setOf({ ...first, 'V2__move.sql': 'UPDATE t SET id = 2 WHERE id = 1;' }));
      const updating =
        "SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE = 'Updating' AND INFO LIKE '%UPDATE t %'";
      await until('the statement runs', 60_000, async () => (await rows(updating)).length > 0);
      for (const stage of ['START', 'BLOCK_COMMIT']) await admin.query(`BACKUP STAGE ${stage}`);
      await holder.query('ROLLBACK');
      await outlastBackup(database, running);
    });
    assert.deepEqual(await rows('SELECT * FROM t'), [[2]]);
  }));

test('a read-only server is reported, nothing is changed, and the run resumes when it is writable again', () =>
  withDatabase(server, async ({ admin, url, run, rows }) => {
    const first = setOf({ 'V1__t.sql': 'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);' });
    for (const known of [undefined, first]) {
      if (known) await run(known);
      const before = await rows('SHOW TABLES');
      await admin.query('SET GLOBAL read_only = ON');
      try {
        await assert.rejects(run(set), (error) => {
          assert.ok(error instanceof OperationError, String(error));
          return /the migrations of app were stopped: .*read-only/.test(error.message);
        });
        assert.equal((await migrationStatus({ url, set })).applied, known ? 1 : 0);
      } finally {
        await admin.query('SET GLOBAL read_only = OFF');
      }
      assert.deepEqual(await rows('SHOW TABLES'), before);
    }
    await run(set);
    assert.deepEqual(await rows('SELECT * FROM t ORDER BY id'), whole);
  }));

test('with a mariadbd of another series there is no shadow, and that is reported with its consequence', () =>
  withDatabase(server, async ({ run, rows }) => {
    const folder = await mkdtemp(join(tmpdir(), 'holdfast-other-series-'));
    try {
      const program = '#!/bin/sh\necho "mariadbd  Ver 5.5.68-MariaDB for Linux"\n';
      await writeFile(join(folder, 'mariadbd'), program, { mode: 0o755 });
      const notes: string[] = [];
      await run(set, {
        shadow: { temporary: folder, searchPath: `${folder}:${process.env['PATH'] ?? ''}` },
        progress: (event) => {
          if (event.kind === 'note') notes.push(event.text);
        },
      });
      assert.equal(notes.length, 1);
      assert.match(
        notes[0] ?? '',
        /^no dry run on a shadow database \(.*5\.5\.68.*\): an interrupted statement will be judged by its keywords$/,
      );
      assert.deepEqual(await rows('SELECT * FROM t ORDER BY id'), whole);
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  }));
