/** Tests a shadow's predictions, and how they are used after a crash. */

import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, test } from 'node:test';
import { MigrationRefused } from '../src/migration-failure.ts';
import type { MigrationProgress } from '../src/progress.ts';
import { verifySchema } from '../src/verify.ts';
import { startMariadb, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { isMariadb11, setOf, withDatabase } from './support.ts';

let server: TestServer;
let folder: string;
before(async () => {
  server = await startMariadb();
});
after(() => server.close());
beforeEach(async (context) => {
  folder = await mkdtemp(join(tmpdir(), 'holdfast-shadow-test-'));
  if ('after' in context) context.after(() => rm(folder, { recursive: true, force: true }));
});

const searchPath = process.env['PATH'] ?? '';
const shadow = (): { temporary: string; searchPath: string; cache: string } => ({
  temporary: folder,
  searchPath,
  cache: join(folder, 'cache'),
});

const everything = {
  'V1__all.sql': `CREATE TABLE member (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(50) NOT NULL);
CREATE TABLE entry (id INT PRIMARY KEY, member INT, FOREIGN KEY (member) REFERENCES member (id));
CREATE SEQUENCE number;
INSERT INTO member (name) VALUES ('a'), ('b');
INSERT INTO entry VALUES (1, 1);
CREATE VIEW names AS SELECT name FROM member;
CREATE FUNCTION twice(x INT) RETURNS INT DETERMINISTIC RETURN 2 * x;
CREATE PROCEDURE rename_all() BEGIN UPDATE member SET name = 'x'; END;
CREATE TRIGGER short BEFORE INSERT ON member FOR EACH ROW BEGIN SET NEW.name = LEFT(NEW.name, 3); END;
CREATE EVENT clean ON SCHEDULE EVERY 1 YEAR DO DELETE FROM entry WHERE id < 0;`,
};
const more = {
  ...everything,
  'V2__more.sql': `ALTER TABLE member ADD balance BIGINT NOT NULL DEFAULT 0;
INSERT INTO entry VALUES (2, 2);
CALL rename_all();
ALTER TABLE entry DROP FOREIGN KEY entry_ibfk_1;
SET @x = 1;
DROP VIEW names;`,
};

test('a shadow matches the live server wherever its migrator runs, and ignores what changes by itself', () =>
  withDatabase(server, async ({ run, admin, url }) => {
    // The package of the second series has no plugins.
    const hasPlugins = !(await isMariadb11());
    const set = setOf({
      'V1__odd.sql': `CREATE TABLE member (name VARCHAR(20) CHARACTER SET utf8);
CREATE TABLE share AS SELECT 1 / 3 AS part;
CREATE TABLE visit (at TIMESTAMP) PARTITION BY RANGE (UNIX_TIMESTAMP(at)) (PARTITION p VALUES LESS THAN (UNIX_TIMESTAMP('2024-01-01')));
CREATE TABLE price (id INT) WITH SYSTEM VERSIONING PARTITION BY SYSTEM_TIME INTERVAL 1 SECOND PARTITIONS 3;
CREATE EVENT once ON SCHEDULE AT NOW() + INTERVAL 1 SECOND DO DELETE FROM price;
CREATE TABLE old_visit (id INT) ENGINE = ${hasPlugins ? 'ARCHIVE' : 'Aria'};
SET time_zone = 'Asia/Tokyo';
CREATE TABLE opening (at TIMESTAMP DEFAULT '2024-01-01 00:00:00');`,
    });
    const { TZ } = process.env;
    try {
      if (hasPlugins) await admin.query("INSTALL SONAME 'ha_archive'");
      await admin.query("SET GLOBAL old_mode = '', GLOBAL div_precision_increment = 9");
      await admin.query("SET GLOBAL time_zone = 'Europe/Berlin', GLOBAL sql_mode = ''");
      process.env['TZ'] = 'America/New_York';
      const notes: unknown[] = [];
      await run(set, { shadow: shadow(), progress: (event) => event.kind === 'note' && notes.push(event) });
      assert.deepEqual(notes, []);
      const elsewhere = { temporary: folder, searchPath };
      const { drift } = await verifySchema({
        url,
        set,
        shadow: elsewhere,
        signal: new AbortController().signal,
      });
      assert.deepEqual(drift, []);
    } finally {
      if (TZ === undefined) delete process.env['TZ'];
      else process.env['TZ'] = TZ;
      await admin.query(
        'SET GLOBAL old_mode = DEFAULT, GLOBAL div_precision_increment = DEFAULT, GLOBAL sql_mode = DEFAULT',
      );
      await admin.query('SET GLOBAL time_zone = DEFAULT');
      await admin.query('DROP TABLE old_visit');
      if (hasPlugins) await admin.query("UNINSTALL SONAME 'ha_archive'");
    }
  }));

test('a file that names a table by the clock produces the same schema at any later time', () =>
  withDatabase(server, async ({ run, admin, url }) => {
    const table = "CONCAT('visit_', YEAR(NOW()))";
    const set = setOf({
      'V1__visit.sql': `EXECUTE IMMEDIATE CONCAT('CREATE TABLE ', ${table}, ' (id INT)');`,
    });
    await run(set);
    // As if that was two years ago.
    await admin.query(`EXECUTE IMMEDIATE CONCAT('RENAME TABLE ', ${table}, ' TO visit_', YEAR(NOW()) - 2)`);
    await admin.query('UPDATE holdfast_migration SET started_at = started_at - INTERVAL 2 YEAR');
    const { signal } = new AbortController();
    assert.deepEqual((await verifySchema({ url, set, shadow: shadow(), signal })).drift, []);
  }));

test('a shadow predicts the schema after every statement of every kind, and is gone afterwards', () =>
  withDatabase(server, async ({ run, rows }) => {
    const notes: MigrationProgress[] = [];
    const progress = (event: MigrationProgress): void => {
      if (event.kind === 'note') notes.push(event);
    };
    await run(setOf(everything), { shadow: shadow(), progress });
    await run(setOf(more), { shadow: shadow(), progress });
    assert.deepEqual(notes, []);
    const unknown = await rows(
      'SELECT version, statement, error FROM holdfast_migration WHERE fingerprint_after IS NULL',
    );
    assert.deepEqual(unknown, []);
    const single = await rows(
      'SELECT version, statement FROM holdfast_migration WHERE is_single ORDER BY 1, 2',
    );
    assert.deepEqual(
      single.map(([version, statement]) => `${String(version)}:${String(statement)}`),
      ['1:1', '1:2', '1:3', '1:6', '1:7', '1:8', '1:9', '1:10', '2:1', '2:4', '2:6'],
    );
    assert.deepEqual(await readdir(folder), ['cache']);
    assert.equal((await stat(join(folder, 'cache'))).mode & 0o777, 0o700);
    for (const name of await readdir(join(folder, 'cache')))
      assert.equal((await stat(join(folder, 'cache', name))).mode & 0o777, 0o600);
  }));

test('a database that was changed by hand is copied, and the drift is reported', () =>
  withDatabase(server, async ({ run, admin, rows }) => {
    await run(setOf(everything), { shadow: shadow() });
    await admin.query('ALTER TABLE member ADD by_hand INT');
    const notes: string[] = [];
    await run(setOf(more), {
      shadow: shadow(),
      progress: (event) => {
        if (event.kind === 'note') notes.push(event.text);
      },
    });
    assert.equal(notes.length, 1);
    assert.match(notes[0] ?? '', /differs from what the files produce: table member/);
    // On the copy, the second statement's foreign key has no row to reference. The statement is still known to change
    // no schema.
    assert.deepEqual(
      await rows(
        "SELECT COUNT(*) FROM holdfast_migration WHERE version = '2' AND fingerprint_after IS NOT NULL",
      ),
      [[6]],
    );
  }));

/** The journal as a crash leaves it in the middle of the last statement: begun, not finished. */
const interrupted = "UPDATE holdfast_migration SET state = 'running', began = 1 WHERE version = '2'";

test('an interrupted schema change is found applied, or not, or is shown with the difference', () =>
  withDatabase(server, async ({ run, admin, rows }) => {
    const set = setOf({ ...everything, 'V2__x.sql': 'ALTER TABLE member ADD x INT;' });
    const outcomes: string[] = [];
    const progress = (event: MigrationProgress): void => {
      if (event.kind === 'recovered') outcomes.push(event.outcome);
    };
    await run(set, { shadow: shadow() });
    await admin.query(interrupted);
    await run(set, { shadow: shadow(), progress });
    await admin.query('ALTER TABLE member DROP x');
    await admin.query(interrupted);
    await run(set, { shadow: shadow(), progress });
    assert.deepEqual(outcomes, ['applied', 'not-applied']);
    assert.deepEqual(await rows('SELECT x FROM member LIMIT 1'), [[null]]);
    await admin.query('ALTER TABLE member MODIFY x BIGINT');
    await admin.query(interrupted);
    await assert.rejects(run(set, { shadow: shadow() }), (error) => {
      assert.ok(error instanceof MigrationRefused);
      assert.match(error.message, /V2__x\.sql:1: statement 1 was interrupted/);
      assert.match(error.message, /- +`x` int\(11\) DEFAULT NULL,?\n.*\+ +`x` bigint\(20\) DEFAULT NULL/);
      assert.match(error.message, /migrate repair --applied V2:1/);
      return true;
    });
  }));

test('a routine that changes the schema and commits in between is not assumed to be applied', () =>
  withDatabase(server, async ({ run, admin }) => {
    const set = setOf({
      'V1__x.sql':
        'CREATE TABLE t (id INT PRIMARY KEY);\nCREATE PROCEDURE p() BEGIN CREATE TABLE u (id INT); INSERT INTO t VALUES (1); END;',
      'V2__x.sql': 'CALL p();',
    });
    await run(set, { shadow: shadow() });
    await admin.query(interrupted);
    await assert.rejects(run(set, { shadow: shadow() }), /it does several things and commits in between/);
  }));

test('without a shadow the reason is reported and the migrations run', () =>
  withDatabase(server, async ({ run }) => {
    const notes: string[] = [];
    const progress = (event: MigrationProgress): void => {
      if (event.kind === 'note') notes.push(event.text);
    };
    await run(setOf(everything), {
      shadow: { temporary: join(import.meta.filename, 'below'), searchPath },
      progress,
    });
    assert.equal(notes.length, 1);
    assert.match(
      notes[0] ?? '',
      /no dry run on a shadow database \(.+\): an interrupted statement will be judged by its keywords/,
    );
  }));
