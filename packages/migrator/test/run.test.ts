/** Tests migrations against a real server: order, exactly-once, failures, locks, and the effect on the application. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { OperationError, UserError } from '@holdfast/base';
import { connectionOptions, lockName } from '@holdfast/mariadb';
import { schemaFingerprint } from '../src/schema/fingerprint.ts';
import { MigrationFailure, MigrationRefused } from '../src/migration-failure.ts';
import { migrationStatus } from '../src/migration-status.ts';
import type { MigrationProgress } from '../src/progress.ts';
import { setOf, sharedServer, withDatabase } from './support.ts';

const server = await sharedServer();

const members = { 'V1__members.sql': 'CREATE TABLE member (id INT PRIMARY KEY, name VARCHAR(50));' };

test('files are applied in order, once, and each statement has its row', () =>
  withDatabase(server, async ({ run, rows }) => {
    const set = setOf({
      ...members,
      'V1.1__data.sql':
        "INSERT INTO member VALUES (1, 'a;b'), (2, \"c -- d\");\nUPDATE member SET name = 'x' WHERE id = 1;",
      'V2__balance.sql': 'ALTER TABLE member ADD balance BIGINT NOT NULL DEFAULT 7;',
    });
    const first = await run(set);
    assert.deepEqual(
      first.applied.map(({ version }) => version),
      ['1', '1.1', '2'],
    );
    const second = await run(set);
    assert.deepEqual([second.applied, second.before], [[], 3]);
    assert.deepEqual(await rows('SELECT id, name, balance FROM member'), [
      [1, 'x', 7],
      [2, 'c -- d', 7],
    ]);
    assert.deepEqual(await rows('SELECT version, statement, state FROM holdfast_migration ORDER BY 1, 2'), [
      ['1', 1, 'applied'],
      ['1.1', 1, 'applied'],
      ['1.1', 2, 'applied'],
      ['2', 1, 'applied'],
    ]);
  }));

test('the splitter and the server agree on routines, strings, comments and executable comments', () =>
  withDatabase(server, async ({ run, rows }) => {
    const set = setOf({
      'V1__all.sql': `-- a file of everything; it's here
CREATE TABLE t (id INT PRIMARY KEY AUTO_INCREMENT, s TEXT) /*!40101 ENGINE=InnoDB; */;
CREATE TABLE \`odd;na\`\`me\` (x INT COMMENT 'semi;colon');
INSERT INTO t (s) VALUES ('it''s'), ("say \\"hi;\\""), ('back\\\\'), ('-- no'), ('/* no */'), ('日本;語'), ('a
b');
DELIMITER //
CREATE PROCEDURE p() BEGIN INSERT INTO t (s) VALUES (';'); /* ; */ INSERT INTO t (s) VALUES ('//'); END//
DELIMITER ;
CREATE FUNCTION f(a INT) RETURNS INT DETERMINISTIC BEGIN IF a > 1 THEN RETURN CASE a WHEN 2 THEN 20 ELSE 30 END; END IF; RETURN 0; END;
CREATE TRIGGER tr BEFORE INSERT ON \`odd;na\`\`me\` FOR EACH ROW BEGIN SET NEW.x = NEW.x + 1; END;
CREATE EVENT e ON SCHEDULE EVERY 1 YEAR DO BEGIN DELETE FROM t WHERE id < 0; DELETE FROM t WHERE id < -1; END;
CALL p();
INSERT INTO \`odd;na\`\`me\` VALUES (4*/* ; */2), (5--1);
SELECT 1 # the end; of it
;`,
    });
    await run(set);
    assert.deepEqual(await rows('SELECT s FROM t ORDER BY id'), [
      ["it's"],
      ['say "hi;"'],
      ['back\\'],
      ['-- no'],
      ['/* no */'],
      ['日本;語'],
      ['a\nb'],
      [';'],
      ['//'],
    ]);
    assert.deepEqual(await rows('SELECT x FROM `odd;na``me`'), [[9], [7]]);
    assert.deepEqual(await rows('SELECT f(1), f(2), f(3)'), [[0, 20, 30]]);
  }));

test('a status needs only read privileges, and no journal', () =>
  withDatabase(server, async ({ run, serviceUrl }) => {
    const set = setOf({ ...members, 'V2__x.sql': 'CREATE TABLE x (id INT);' });
    const fresh = await migrationStatus({ url: serviceUrl, set });
    assert.deepEqual([fresh.state, fresh.applied, fresh.pending], ['pending', 0, 2]);
    await run(setOf(members));
    const half = await migrationStatus({ url: serviceUrl, set });
    assert.deepEqual([half.state, half.applied, half.pending], ['pending', 1, 1]);
    await run(set);
    const ahead = await migrationStatus({ url: serviceUrl, set: setOf(members) });
    assert.deepEqual([ahead.state, ahead.applied, ahead.pending], ['applied', 1, 0]);
    assert.equal(ahead.files.at(-1)?.state, 'ahead');
  }));

test('a failure names file, line and statement, and the run resumes there once the file is fixed', () =>
  withDatabase(server, async ({ run, rows, serviceUrl }) => {
    const bad = setOf({
      'V1__t.sql':
        'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);\nINSERT INTO t VALUES (2), (1);\nCREATE TABLE u (id INT);',
    });
    await assert.rejects(run(bad), (error) => {
      assert.ok(error instanceof MigrationFailure);
      assert.deepEqual([error.version, error.file, error.line], ['1', 'V1__t.sql', 3]);
      assert.match(error.message, /V1__t\.sql:3: Duplicate entry .*\n {2}INSERT INTO t VALUES \(2\), \(1\)/);
      return true;
    });
    const status = await migrationStatus({ url: serviceUrl, set: bad });
    assert.equal(status.state, 'failed');
    assert.match(status.problem ?? '', /V1__t\.sql:3: statement 3 failed: Duplicate entry/);
    assert.deepEqual(await rows('SELECT id FROM t'), [[1]]);
    await assert.rejects(run(bad), MigrationFailure);
    const good = setOf({
      'V1__t.sql':
        'CREATE TABLE t (id INT PRIMARY KEY);\nINSERT INTO t VALUES (1);\nINSERT INTO t VALUES (2);',
    });
    await run(good);
    assert.deepEqual(await rows('SELECT id FROM t'), [[1], [2]]);
    assert.equal((await migrationStatus({ url: serviceUrl, set: good })).state, 'applied');
    assert.equal((await run(good)).applied.length, 0);
  }));

test('failed statements that commit implicitly can be retried', () =>
  withDatabase(server, async ({ run, rows, admin }) => {
    const set = setOf({ 'V1__t.sql': 'TRUNCATE TABLE t;' });
    await assert.rejects(run(set), MigrationFailure);
    await admin.query('CREATE TABLE t (id INT)');
    await run(set);
    assert.deepEqual(await rows('SELECT state FROM holdfast_migration'), [['applied']]);
  }));

test('a routine that failed after it had committed is not run again', () =>
  withDatabase(server, async ({ run, rows }) => {
    const set = setOf({
      'V1__t.sql': `CREATE TABLE t (id INT PRIMARY KEY);
CREATE PROCEDURE p() BEGIN INSERT INTO t VALUES (1); CREATE TABLE u (id INT); INSERT INTO t VALUES (2); INSERT INTO t VALUES (2); END;
CALL p();`,
    });
    await assert.rejects(run(set), /a part of the statement may have been applied/);
    await assert.rejects(
      run(set),
      (error) => error instanceof MigrationRefused && /can't be known/.test(error.message),
    );
    assert.deepEqual(await rows('SELECT id FROM t'), [[1], [2]]);
  }));

test('a failed statement that changed a non-transactional table is not run again', () =>
  withDatabase(server, async ({ run }) => {
    const set = setOf({
      'V1__t.sql': 'CREATE TABLE t (id INT PRIMARY KEY) ENGINE=MyISAM;\nINSERT INTO t VALUES (1), (1);',
    });
    await assert.rejects(run(set), /a part of the statement may have been applied/);
    await assert.rejects(run(set), /non-transactional tables \(t\)/);
  }));

test('nothing is run when an applied file was changed', () =>
  withDatabase(server, async ({ run, rows }) => {
    await run(setOf(members));
    const set = setOf({
      'V1__members.sql': 'CREATE TABLE member (id INT);',
      'V2__x.sql': 'CREATE TABLE x (id INT);',
    });
    await assert.rejects(
      run(set),
      (error) => error instanceof MigrationRefused && error instanceof UserError,
    );
    assert.deepEqual(await rows("SHOW TABLES LIKE 'x'"), []);
  }));

test('settings of one file do not reach the next', () =>
  withDatabase(server, async ({ run, rows }) => {
    const set = setOf({
      'V1__loose.sql':
        "SET sql_mode = 'NO_BACKSLASH_ESCAPES', foreign_key_checks = 0, time_zone = '+05:00';\nSET NAMES latin1;\nCREATE TABLE m (mode TEXT, fk INT, zone TEXT, cs TEXT);",
      'V2__look.sql':
        'INSERT INTO m SELECT @@sql_mode, @@foreign_key_checks, @@time_zone, @@character_set_client;',
    });
    await run(set);
    const [row] = await rows('SELECT mode, fk, zone, cs FROM m');
    assert.match(String(row?.[0]), /STRICT_TRANS_TABLES/);
    assert.deepEqual(row?.slice(1), [1, 'SYSTEM', 'utf8mb4']);
  }));

test('each file gets a fresh session, whatever the previous file left in it', () =>
  withDatabase(server, async ({ run, rows }) => {
    const files = {
      'V1__loose.sql': `SET explicit_defaults_for_timestamp = 0, timestamp = 1, @a = 1, div_precision_increment = 9;
        CREATE TEMPORARY TABLE hidden (a INT); PREPARE question FROM 'SELECT 1'; CREATE TABLE hidden (b INT);`,
      'V2__look.sql': `CREATE TABLE look (at TIMESTAMP, a INT, b TEXT);
        INSERT INTO look SELECT NOW(), @a, CAST(1 / 3 AS CHAR); INSERT INTO hidden (b) VALUES (1);`,
      'V3__ask.sql': 'EXECUTE question;',
    };
    await assert.rejects(run(setOf(files)), /V3__ask.sql:1: Unknown prepared statement handler/);
    const [[, look] = []] = await rows('SHOW CREATE TABLE look');
    assert.match(String(look), /`at` timestamp NULL DEFAULT NULL/);
    assert.deepEqual(await rows("SELECT at > '2020-01-01', a, b FROM look"), [[1, null, '0.3333']]);
  }));

test('a setting that the server refuses inside a transaction is applied, and does not affect the next file', () =>
  withDatabase(server, async ({ run, rows }) => {
    const files = {
      'V1__x.sql': `CREATE TABLE t (format TEXT); SET binlog_format = 'STATEMENT', sql_big_selects = 0, max_join_size = 1;
        INSERT INTO t VALUES (@@binlog_format);`,
      'V2__y.sql': 'INSERT INTO t VALUES (@@max_join_size > 1);',
    };
    await run(setOf(files), { url: server.url() });
    assert.deepEqual(await rows('SELECT format FROM t'), [['STATEMENT'], ['1']]);
  }));

test('a schema change whose journal write fails is not run again', () =>
  withDatabase(server, async ({ run, rows }) => {
    await run(setOf(members));
    await rows(
      "ALTER TABLE holdfast_migration ADD CONSTRAINT refuses CHECK (version <> '2' OR state <> 'applied')",
    );
    const set = setOf({ ...members, 'V2__a.sql': 'ALTER TABLE member ADD a INT;' });
    await assert.rejects(run(set), /refuses/);
    await rows('ALTER TABLE holdfast_migration DROP CONSTRAINT refuses');
    await run(set);
    assert.deepEqual(await rows('SELECT state FROM holdfast_migration'), [['applied'], ['applied']]);
  }));

test('what the journal says does not depend on what a file sets', () =>
  withDatabase(server, async ({ run, rows }) => {
    const sql = "INSERT INTO m VALUES ('ü')";
    const settings =
      "SET NAMES latin1, timestamp = 1, sql_select_limit = 0, tx_read_only = 1, time_zone = '+09:00'";
    const set = setOf({ 'V1__é.sql': `CREATE TABLE m (name TEXT); ${settings}; ${sql};` });
    await run(set);
    const written = `SELECT name, text, state, duration_ms < 3600000, ABS(TIMESTAMPDIFF(HOUR, finished_at, UTC_TIMESTAMP())) < 2
      FROM holdfast_migration WHERE statement = 3`;
    assert.deepEqual(await rows(written), [['é', sql, 'applied', 1, 1]]);
  }));

test("a table may have a function's name, with or without a following space, as with any client", () =>
  withDatabase(server, async ({ run, rows }) => {
    const make = 'CREATE TABLE position (id INT PRIMARY KEY); INSERT INTO position (id) VALUES (1);';
    await run(setOf({ 'V1__x.sql': `${make} CREATE TABLE n AS SELECT COUNT (*) AS n FROM position;` }));
    assert.deepEqual(await rows('SELECT n FROM n'), [[1]]);
    const again = setOf({
      'V1__x.sql': `${make} CREATE TABLE n AS SELECT COUNT (*) AS n FROM position;`,
      'V2__y.sql': 'INSERT INTO position (id) VALUES (1);',
    });
    await assert.rejects(run(again), /V2__y\.sql:1: Duplicate entry/);
  }));

test('sql_select_limit and sql_safe_updates on the server do not hide what has been applied', () =>
  withDatabase(server, async ({ admin, run, rows }) => {
    const set = setOf({
      ...members,
      'V2__x.sql': 'INSERT INTO member (id) VALUES (1); CREATE TABLE x (id INT);',
    });
    await admin.query('SET GLOBAL sql_select_limit = 1, GLOBAL sql_safe_updates = 1');
    try {
      await run(set);
      assert.deepEqual((await run(set)).applied, []);
    } finally {
      await admin.query('SET GLOBAL sql_select_limit = DEFAULT, GLOBAL sql_safe_updates = DEFAULT');
    }
    assert.deepEqual(await rows('SELECT COUNT(*) FROM holdfast_migration'), [[3]]);
  }));

test('on a server without backslash escapes, a file must set sql_mode itself', () =>
  withDatabase(server, async ({ admin, run, rows }) => {
    const insert = String.raw`INSERT INTO member VALUES (1, 'a\\b');`;
    await admin.query("SET GLOBAL sql_mode = CONCAT(@@GLOBAL.sql_mode, ',NO_BACKSLASH_ESCAPES')");
    try {
      await run(setOf(members));
      await assert.rejects(
        run(setOf({ ...members, 'V2__x.sql': insert })),
        /V2__x\.sql:1: statement 1 has a backslash/,
      );
      await run(setOf({ ...members, 'V2__x.sql': `SET sql_mode = '';\n${insert}` }));
      assert.deepEqual(await rows('SELECT LENGTH(name) FROM member'), [[3]]);
    } finally {
      await admin.query("SET GLOBAL sql_mode = REPLACE(@@GLOBAL.sql_mode, ',NO_BACKSLASH_ESCAPES', '')");
    }
  }));

test('of two concurrent migrators one runs, and the other reports whom it waits for and finds everything applied', () =>
  withDatabase(server, async ({ run, admin }) => {
    await admin.query('SELECT GET_LOCK(?, 0)', [lockName('app')]);
    const set = setOf({ ...members, 'V2__x.sql': 'INSERT INTO member VALUES (1, SLEEP(0.05));' });
    const events: MigrationProgress[] = [];
    const { promise: bothWait, resolve } = Promise.withResolvers<void>();
    const progress = (event: MigrationProgress): void => {
      events.push(event);
      if (events.filter(({ kind }) => kind === 'waiting').length === 2) resolve();
    };
    const running = [run(set, { progress }), run(set, { progress })];
    await bothWait;
    const [first] = events;
    assert.ok(first?.kind === 'waiting' && first.holder?.connection === admin.threadId);
    await admin.query('SELECT RELEASE_LOCK(?)', [lockName('app')]);
    const reports = await Promise.all(running);
    assert.deepEqual(
      reports.map(({ applied }) => applied.length).toSorted((a, b) => a - b),
      [0, 2],
    );
  }));

test('waiting for another migrator ends at the timeout, and when it is stopped', () =>
  withDatabase(server, async ({ run, admin }) => {
    await admin.query('SELECT GET_LOCK(?, 0)', [lockName('app')]);
    await assert.rejects(run(setOf(members), { lockWaitMs: 1 }), (error) => {
      assert.ok(error instanceof OperationError);
      assert.match(error.message, new RegExp(`connection ${admin.threadId}`));
      return true;
    });
    const stop = new AbortController();
    const progress = (): void => {
      stop.abort();
    };
    await assert.rejects(run(setOf(members), { signal: stop.signal, progress }), { name: 'AbortError' });
  }));

test('a schema change that the application blocks yields, and is retried until it succeeds', () =>
  withDatabase(server, async ({ run, rows, admin, serviceUrl }) => {
    await run(setOf(members));
    await admin.query('START TRANSACTION');
    await admin.query('SELECT * FROM member');
    const service = await createConnection(connectionOptions(serviceUrl));
    try {
      const blocked: MigrationProgress[] = [];
      const { promise: twice, resolve } = Promise.withResolvers<void>();
      const running = run(setOf({ ...members, 'V2__x.sql': 'ALTER TABLE member ADD x INT;' }), {
        progress: (event) => {
          if (event.kind === 'blocked' && blocked.push(event) === 2) resolve();
        },
      });
      await twice;
      await service.query('SELECT * FROM member');
      await admin.query('COMMIT');
      assert.equal((await running).applied.length, 1);
      assert.deepEqual(await rows('SELECT state FROM holdfast_migration'), [['applied'], ['applied']]);
    } finally {
      await service.end();
    }
  }));

test('a blocked statement times out and can be run later', () =>
  withDatabase(server, async ({ run, admin }) => {
    const first = { 'V1__t.sql': 'CREATE TABLE t (id INT);' };
    await run(setOf(first));
    const set = setOf({ ...first, 'V2__x.sql': 'TRUNCATE TABLE t;' });
    await admin.query('START TRANSACTION');
    await admin.query('SELECT * FROM t');
    await assert.rejects(run(set, { blockedMs: 1 }), /Lock wait timeout/);
    await admin.query('COMMIT');
    assert.equal((await run(set)).applied.length, 1);
  }));

test('a password in a statement is not shown', () =>
  withDatabase(server, async ({ run }) => {
    const set = setOf({ 'V1__user.sql': "CREATE USER x IDENTIFIED BY 'topsecret';" });
    await assert.rejects(
      run(set),
      (error) => error instanceof MigrationFailure && !error.message.includes('topsecret'),
    );
  }));

test('a statement that is too long for the server is found before anything runs', () =>
  withDatabase(server, async ({ run, rows }) => {
    const set = setOf({
      ...members,
      'V2__big.sql': `INSERT INTO member VALUES (1, '${'x'.repeat(17_000_000)}');`,
    });
    await assert.rejects(run(set), /V2__big\.sql:1: statement 1 is longer than the \d+ bytes/);
    assert.deepEqual(await rows('SHOW TABLES'), []);
  }));

test('an unusable database is reported without its password', async () => {
  const set = setOf(members);
  const signal = new AbortController().signal;
  for (const url of [
    server.urlOf({ user: 'nobody', password: 'topsecret' }),
    'mysql://u:topsecret@127.0.0.1:1/x',
  ]) {
    await assert.rejects(migrationStatus({ url, set }), (error) => {
      assert.ok(error instanceof OperationError);
      return !error.message.includes('topsecret') && error.message.includes('127.0.0.1');
    });
  }
  await assert.rejects(migrationStatus({ url: server.url(''), set }), UserError);
  assert.ok(!signal.aborted);
});

test('the fingerprint sees every kind of schema change and no change of data', () =>
  withDatabase(server, async ({ admin }) => {
    const seen = new Set([await schemaFingerprint(admin, 'app')]);
    const changes = [
      "CREATE TABLE t (id INT PRIMARY KEY AUTO_INCREMENT, x INT, c TEXT COMMENT 'AUTO_INCREMENT=5')",
      'ALTER TABLE t ADD y INT INVISIBLE',
      'ALTER TABLE t ALTER x SET DEFAULT 5',
      'CREATE INDEX i ON t (x)',
      'ALTER TABLE t ADD CONSTRAINT positive CHECK (x > 0)',
      'ALTER TABLE t COMMENT = "x"',
      "ALTER TABLE t MODIFY c TEXT COMMENT 'AUTO_INCREMENT=6'",
      'CREATE VIEW v AS SELECT x FROM t',
      'CREATE OR REPLACE VIEW v AS SELECT x + 1 AS x FROM t',
      'CREATE PROCEDURE p(a INT) SELECT 1',
      'CREATE OR REPLACE PROCEDURE p(a BIGINT) SELECT 1',
      'CREATE OR REPLACE PROCEDURE p(a BIGINT) SELECT 2',
      'CREATE FUNCTION f() RETURNS INT RETURN 1',
      'CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET NEW.x = 1',
      'CREATE EVENT e ON SCHEDULE EVERY 1 YEAR DO SELECT 1',
      'ALTER EVENT e DISABLE',
      'CREATE SEQUENCE s',
      'ALTER SEQUENCE s INCREMENT 2',
      'ALTER DATABASE app COLLATE utf8mb4_bin',
      'RENAME TABLE t TO u',
    ];
    for (const sql of changes) {
      await admin.query(sql);
      const fingerprint = await schemaFingerprint(admin, 'app');
      assert.ok(!seen.has(fingerprint), sql);
      seen.add(fingerprint);
    }
    const last = await schemaFingerprint(admin, 'app');
    await admin.query('DROP TRIGGER IF EXISTS tr');
    const settled = await schemaFingerprint(admin, 'app');
    assert.notEqual(settled, last);
    for (const sql of [
      'INSERT INTO u (x) VALUES (1), (2)',
      'SELECT NEXTVAL(s)',
      'CREATE TABLE holdfast_migration (x INT)',
    ]) {
      await admin.query(sql);
      assert.equal(await schemaFingerprint(admin, 'app'), settled, sql);
    }
  }));
