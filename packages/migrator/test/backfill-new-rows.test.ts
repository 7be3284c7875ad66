/** Tests which rows a backfill processes when the application inserts meanwhile, and that it terminates. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection, type Connection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { MigrationSet } from '../src/files/migration-set.ts';
import type { MigrationProgress } from '../src/progress.ts';
import { setOf, sharedServer, withDatabase, type TestDatabase } from './support.ts';

const server = await sharedServer();

const fill = (mark: string): MigrationSet =>
  setOf({
    'V1__fill.sql': `-- holdfast: backfill ${mark}
UPDATE t SET n = n + 1 WHERE id BETWEEN @chunk_first AND @chunk_last;`,
  });
const tenByTen = fill('t by id, 10 rows');

/** A table with rows 1 to 10 and 12 to 30, and a connection of the application. */
async function withApplication(
  work: (database: TestDatabase, application: Connection) => Promise<void>,
): Promise<void> {
  await withDatabase(server, async (database) => {
    await database.admin.query(
      'CREATE TABLE t (id INT PRIMARY KEY AUTO_INCREMENT, n INT NOT NULL DEFAULT 0)',
    );
    await database.admin.query('INSERT INTO t (id) SELECT seq FROM seq_1_to_30 WHERE seq <> 11');
    const application = await createConnection(connectionOptions(database.serviceUrl));
    try {
      await work(database, application);
    } finally {
      application.destroy();
    }
  });
}

const allOnce = [[1, 30]];
const numbers = 'SELECT n, COUNT(*) FROM t GROUP BY n';

test('a row that is being added between two chunks is waited for', () =>
  withApplication(async ({ run, admin, rows }, application) => {
    // This blocks the second chunk until the row exists.
    await admin.query('START TRANSACTION');
    await admin.query('SELECT id FROM t WHERE id = 15 FOR UPDATE');
    let adding: Promise<unknown> | undefined;
    let isAdded = false;
    const add = async (): Promise<void> => {
      await application.query('START TRANSACTION');
      await application.query('INSERT INTO t (id) VALUES (11)');
      isAdded = true;
      await admin.query('COMMIT');
    };
    const progress = (event: MigrationProgress): void => {
      if (event.kind !== 'blocked') return;
      adding ??= add();
      if (isAdded) void application.query('COMMIT');
    };
    await run(tenByTen, { progress });
    await adding;
    await application.query('COMMIT');
    assert.deepEqual(await rows(numbers), allOnce);
  }));

test('a row that is being added at the end is waited for', () =>
  withApplication(async ({ run, rows }, application) => {
    await application.query('START TRANSACTION');
    await application.query('INSERT INTO t (id) VALUES (31)');
    const progress = (event: MigrationProgress): void => {
      if (event.kind === 'blocked') void application.query('COMMIT');
    };
    await run(tenByTen, { progress });
    assert.deepEqual(await rows(numbers), allOnce);
  }));

test('it finishes although the application never stops inserting, and has changed all rows up to some point', () =>
  withApplication(async ({ run, rows }, application) => {
    const end = new AbortController();
    const add = async (): Promise<void> => {
      while (!end.signal.aborted) await application.query('INSERT INTO t () VALUES (), (), ()');
    };
    const adding = add();
    try {
      await run(fill('t by id'));
      await application.query('INSERT INTO t () VALUES ()');
    } finally {
      end.abort();
      await adding;
    }
    const [[last, first] = []] = await rows(
      'SELECT MAX(IF(n = 1, id, NULL)), MIN(IF(n = 0, id, NULL)) FROM t',
    );
    assert.ok(
      Number(last) >= 30 && Number(first) > Number(last),
      `changed to ${String(last)}, not from ${String(first)}`,
    );
  }));

test('with triggers created first nothing is missed, whatever keys the previous version inserts', () =>
  withDatabase(server, async ({ run, rows, serviceUrl }) => {
    const before = {
      'V1__members.sql': `CREATE TABLE members (id BIGINT PRIMARY KEY, mail VARCHAR(200) NOT NULL);
INSERT INTO members SELECT seq * 1000, CONCAT('A', seq) FROM seq_1_to_3000;`,
    };
    await run(setOf(before));
    const application = await createConnection(connectionOptions(serviceUrl));
    const end = new AbortController();
    const work = async (): Promise<void> => {
      for (let step = 1; !end.signal.aborted; step += 1) {
        const id = (step * 7_919_001) % 3_000_000;
        const sql =
          'INSERT INTO members (id, mail) VALUES (?, ?) ON DUPLICATE KEY UPDATE mail = VALUES(mail)';
        await application.query(sql, [id, `B${step}`]).catch(requireDeadlock);
      }
    };
    const working = work();
    try {
      await run(
        setOf({
          ...before,
          'V2__mail_key.sql': `ALTER TABLE members ADD mail_key VARCHAR(200);
CREATE TRIGGER members_added BEFORE INSERT ON members FOR EACH ROW SET NEW.mail_key = LOWER(NEW.mail);
CREATE TRIGGER members_changed BEFORE UPDATE ON members FOR EACH ROW SET NEW.mail_key = LOWER(NEW.mail);`,
          'V3__fill.sql': `-- holdfast: backfill members by id, 100 rows
UPDATE members SET mail_key = LOWER(mail) WHERE id BETWEEN @chunk_first AND @chunk_last;`,
        }),
      );
    } finally {
      end.abort();
      await working;
      application.destroy();
    }
    const wrong = 'NOT (BINARY mail_key <=> BINARY LOWER(mail))';
    const [[number, missed] = []] = await rows(`SELECT COUNT(*), SUM(${wrong}) FROM members`);
    assert.ok(Number(number) > 3_000);
    assert.equal(Number(missed), 0);
  }));

/** The application may always be chosen as the deadlock victim. */
function requireDeadlock(error: unknown): void {
  assert.equal((error as { errno?: unknown }).errno, 1213);
}
