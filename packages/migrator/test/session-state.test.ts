/** Tests lost session state: an interrupted file either resumes as if nothing had happened, or says why it cannot. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { MigrationFailure, MigrationRefused } from '../src/migration-failure.ts';
import { setOf, sharedServer, withDatabase } from './support.ts';

const server = await sharedServer();

const shadow = { temporary: tmpdir(), searchPath: process.env['PATH'] ?? '' };
const tables = {
  'V1__log.sql': 'CREATE TABLE log AS SELECT seq AS id FROM seq_1_to_5; CREATE TABLE a (id INT);',
};
const copy = 'CREATE TEMPORARY TABLE log AS SELECT id FROM log;';
const rest = 'DELETE FROM log WHERE id < 3; INSERT INTO a SELECT id FROM log;';

test('a statement is not run on the table whose name a temporary one had', () =>
  withDatabase(server, async ({ run, rows }) => {
    const broken = setOf({ ...tables, 'V2__x.sql': `${copy} INSERT INTO aa VALUES (1); ${rest}` });
    await assert.rejects(run(broken), MigrationFailure);
    const fixed = { ...tables, 'V2__x.sql': `${copy} INSERT INTO a VALUES (1); ${rest}` };
    await assert.rejects(run(setOf(fixed)), (error) => {
      assert.ok(error instanceof MigrationRefused);
      assert.match(error.message, /V2__x\.sql:1: statement 3 may need the temporary table log/);
      return true;
    });
    assert.deepEqual(await rows('SELECT COUNT(*) FROM log'), [[5]]);
    assert.deepEqual(await rows('SELECT COUNT(*) FROM a'), [[0]]);
    const again = `${copy} INSERT INTO a VALUES (1); DROP TEMPORARY TABLE IF EXISTS log; ${copy} ${rest}`;
    await run(setOf({ ...tables, 'V2__x.sql': again }));
    assert.deepEqual(await rows('SELECT id FROM log'), [[1], [2], [3], [4], [5]]);
    assert.deepEqual(await rows('SELECT id FROM a'), [[1], [3], [4], [5]]);
  }));

test('a temporary table ends with its file, for the shadow as well', () =>
  withDatabase(server, async ({ run, rows }) => {
    const notes: string[] = [];
    const set = setOf({
      ...tables,
      'V2__x.sql': copy,
      'V3__y.sql': 'ALTER TABLE log ADD more INT; DELETE FROM log;',
    });
    const progress = (event: { kind: string; text?: string }): void => {
      if (event.kind === 'note') notes.push(event.text ?? '');
    };
    await run(set, { shadow, progress });
    assert.deepEqual([notes, await rows('SELECT COUNT(more) FROM log')], [[], [[0]]]);
    assert.deepEqual(await rows('SELECT COUNT(*) FROM log'), [[0]]);
  }));

test('a role that a file sets is restored on resume, and ends with the file', () =>
  withDatabase(server, async ({ run, rows, admin }) => {
    await admin.query('CREATE DATABASE IF NOT EXISTS other');
    await admin.query('CREATE OR REPLACE TABLE other.t (id INT)');
    await admin.query('CREATE OR REPLACE ROLE guest');
    await admin.query('GRANT INSERT ON other.t TO guest');
    const [[host] = []] = await rows("SELECT HOST FROM mysql.user WHERE User = 'holdfast-migrator'");
    await admin.query("GRANT guest TO 'holdfast-migrator'@?", [host]);
    const files = (last: string): Record<string, string> => ({
      'V1__x.sql': `SET ROLE guest; INSERT INTO other.t VALUES (1); INSERT INTO other.${last} VALUES (2);`,
    });
    await assert.rejects(run(setOf(files('tt'))), MigrationFailure);
    const next = { 'V2__y.sql': 'CREATE TABLE role AS SELECT CURRENT_ROLE() AS name;' };
    await run(setOf({ ...files('t'), ...next }));
    assert.deepEqual(await rows('SELECT id FROM other.t'), [[1], [2]]);
    assert.deepEqual(await rows('SELECT name FROM role'), [[null]]);
  }));

test("rows that a statement left in another database's non-transactional table are never inserted again", () =>
  withDatabase(server, async ({ run, rows, admin }) => {
    await admin.query('CREATE DATABASE IF NOT EXISTS other');
    await admin.query('CREATE OR REPLACE TABLE other.log (id INT, line INT UNIQUE) ENGINE=Aria');
    const [[host] = []] = await rows("SELECT HOST FROM mysql.user WHERE User = 'holdfast-migrator'");
    await admin.query("GRANT ALL ON other.* TO 'holdfast-migrator'@?", [host]);
    const files = {
      'V1__t.sql': 'CREATE TABLE t (id INT, line INT);',
      'V2__log.sql':
        'CREATE TRIGGER t_log AFTER INSERT ON t FOR EACH ROW INSERT INTO other.log VALUES (NEW.id, NEW.line);',
    };
    for (const into of ['other.log', 't']) {
      await admin.query('TRUNCATE other.log');
      await withDatabase(server, async () => {
        const set = setOf({ ...files, 'V3__x.sql': `INSERT INTO ${into} VALUES (1, 1), (2, 1);` });
        await assert.rejects(run(set), /a part of the statement may have been applied/);
        await assert.rejects(
          run(set),
          /statement 1 was interrupted[^]*non-transactional tables \(other\.log\)/,
        );
      });
      assert.deepEqual(await rows('SELECT id, line FROM other.log'), [[1, 1]]);
    }
  }));

test('a dump that failed midway resumes once it is fixed', () =>
  withDatabase(server, async ({ run, rows, admin }) => {
    await admin.query("CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP, name TEXT DEFAULT 'é')");
    await admin.query("INSERT INTO t VALUES (1, '2024-01-02 03:04:05', 'ü')");
    await admin.query('CREATE TABLE u (id INT)');
    const dump = await dumpOf('app');
    assert.match(dump, /^\/\*M?!999999/);
    await admin.query('DROP TABLE t, u');
    const broken = dump.replace('CREATE TABLE `u`', 'CREATE TABLE `u` wrong');
    await assert.rejects(run(setOf({ 'V1__dump.sql': broken })), MigrationFailure);
    await run(setOf({ 'V1__dump.sql': dump }));
    assert.deepEqual(await rows('SELECT id, name FROM t'), [[1, 'ü']]);
    assert.deepEqual(await rows('SELECT COUNT(*) FROM u'), [[0]]);
  }));

/** Dumps the database as a user would, but without LOCK TABLES, which a migration must not contain. */
async function dumpOf(database: string): Promise<string> {
  const { hostname, port, username, password } = new URL(server.url());
  const account = [`--host=${hostname}`, `--port=${port}`, `--user=${username}`, `--password=${password}`];
  const args = ['--no-defaults', '--skip-ssl', ...account, '--skip-add-locks', database];
  return (await promisify(execFile)('mariadb-dump', args)).stdout;
}
