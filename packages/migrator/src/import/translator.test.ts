import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { splitDump } from './split-dump.ts';
import { Translator, type TranslatorOptions } from './translator.ts';

const OPTIONS: TranslatorOptions = {
  database: 'app',
  schema: 'new',
  collations: new Set(['utf8mb4_uca1400_nopad_ai_ci', 'utf8mb4_uca1400_german2_nopad_as_cs']),
  needsInnodb: true,
  note: () => undefined,
};

async function translated(dump: string, options: Partial<TranslatorOptions> = {}): Promise<string[]> {
  const translator = new Translator({ ...OPTIONS, ...options });
  const sent: string[] = [];
  for await (const statement of splitDump([dump], Infinity)) {
    const translation = translator.translate(statement);
    if (translation !== undefined) sent.push(translation.sql);
  }
  translator.end();
  return sent;
}

async function assertBecomes(
  pairs: readonly (readonly [string, string?])[],
  options?: Partial<TranslatorOptions>,
): Promise<void> {
  for (const [before, after = before] of pairs) {
    const sent = await translated(`USE shop;\n${before};`, options);
    assert.equal(sent.join().replaceAll(/ +/g, ' ').trim(), after);
  }
}

test('rows, strings and comments are never rewritten', async () => {
  const bait = fc.constantFrom(
    ' DEFINER=`a`@`b` ',
    ' COLLATE utf8mb4_0900_ai_ci ',
    ' ENGINE=MyISAM ',
    ' FROM shop.t ',
    ' AUTO_INCREMENT /*!80023 INVISIBLE */',
    "\\'",
    "''",
    '\xe9\xff\0',
    ';USE x;',
  );
  const text = fc.array(bait).map((parts) => `'${parts.join('')}'`);
  await fc.assert(
    fc.property(text, async (value) => {
      const statements = [
        `INSERT INTO t VALUES (${value})`,
        `CREATE TABLE t (a TEXT DEFAULT ${value}) COMMENT ${value} /* COLLATE utf8mb4_0900_ai_ci */`,
        `CREATE VIEW v AS SELECT ${value}`,
        `UPDATE t SET definer = ${value}, engine = 'MyISAM', c = 'utf8mb4_0900_ai_ci'`,
      ];
      assert.deepEqual(await translated(`USE shop;${statements.join(';')};`), statements);
    }),
  );
});

test('a definer is removed in every spelling', async () => {
  const definers = [
    '`root`@`localhost`',
    "'a b'@'%'",
    'root@127.0.0.1',
    'CURRENT_USER()',
    'some_role',
    '`a``b`@`%`',
  ];
  await assertBecomes(
    definers.map((name) => [`CREATE DEFINER=${name} PROCEDURE p() DO 1`, 'CREATE PROCEDURE p() DO 1']),
  );
  await assertBecomes([
    [
      '/*!50001 CREATE ALGORITHM=MERGE */ /*!50013 DEFINER=`a`@`b` SQL SECURITY DEFINER */ /*!50001 VIEW v AS SELECT 1 */',
      '/*!50001 CREATE ALGORITHM=MERGE */ /*!50013 SQL SECURITY DEFINER */ /*!50001 VIEW v AS SELECT 1 */',
    ],
  ]);
});

test("MySQL's collations become the nearest that the server has", async () => {
  await assertBecomes([
    [
      'CREATE TABLE t (a TEXT COLLATE utf8mb4_0900_bin) COLLATE=utf8mb4_0900_ai_ci',
      'CREATE TABLE t (a TEXT COLLATE utf8mb4_nopad_bin) COLLATE=utf8mb4_uca1400_nopad_ai_ci',
    ],
    [
      "SET NAMES utf8mb4 COLLATE 'utf8mb4_de_pb_0900_as_cs'",
      'SET NAMES utf8mb4 COLLATE utf8mb4_uca1400_german2_nopad_as_cs',
    ],
  ]);
  const sql = 'SET collation_connection = utf8mb4_0900_ai_ci';
  await assertBecomes([[sql]], { collations: new Set(['utf8mb4_0900_ai_ci']) });
  await assertBecomes([[sql, 'SET collation_connection = utf8mb4_unicode_520_nopad_ci']], {
    collations: new Set(),
  });
});

test('tables become InnoDB only on several servers', async () => {
  const sql =
    "CREATE TABLE t (engine TEXT CHECK (engine = 'Aria')) ENGINE=Aria PAGE_CHECKSUM=1 ROW_FORMAT=PAGE";
  await assertBecomes([[sql, "CREATE TABLE t (engine TEXT CHECK (engine = 'Aria')) ENGINE=InnoDB"]]);
  await assertBecomes([[sql]], { needsInnodb: false });
});

test("what MySQL would run in a comment is run, and a name is not taken for one of MySQL's clauses", () =>
  assertBecomes([
    [
      'CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT /*!80023 INVISIBLE */)',
      'CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT /*! INVISIBLE */)',
    ],
    [
      'INSERT INTO t VALUES (/*!50705 1,*/ /*!99999 2,*/ /*!100100 3,*/ 4)',
      'INSERT INTO t VALUES (/*! 1,*/ /*!99999 2,*/ /*!100100 3,*/ 4)',
    ],
    [
      'ALTER TABLE shop.t ADD KEY a (a) INVISIBLE, ADD b INT AS (a) NULL',
      'ALTER TABLE new.t ADD KEY a (a) IGNORED, ADD b INT AS (a)',
    ],
    [
      'CREATE TABLE t (visible INT NOT NULL, srid INT, KEY invisible (visible), FOREIGN KEY (srid) REFERENCES visible (a))',
    ],
    ['ALTER TABLE t ADD COLUMN visible INT AFTER invisible, DROP COLUMN visible, CHANGE a visible INT'],
    ['CREATE TABLE t AS SELECT a AS visible FROM u WHERE encryption = 1'],
  ]));

test("qualified names lead to the staging schema, but a table with the database's name keeps it", () =>
  assertBecomes([
    ['INSERT INTO `shop`.`t` VALUES (1)', 'INSERT INTO `new`.`t` VALUES (1)'],
    ['DROP TABLE IF EXISTS shop.a, app.b', 'DROP TABLE IF EXISTS new.a, new.b'],
    [
      'CREATE VIEW v AS SELECT shop.id, shop.shop.n, shop.f(1) FROM (shop.shop JOIN app.t)',
      'CREATE VIEW v AS SELECT shop.id, new.shop.n, new.f(1) FROM (new.shop JOIN new.t)',
    ],
    [
      'CREATE TABLE t (n INT DEFAULT nextval(`shop`.`s`))',
      'CREATE TABLE t (n INT DEFAULT nextval(`new`.`s`))',
    ],
    [
      'CREATE TRIGGER g BEFORE INSERT ON shop.t FOR EACH ROW DO 1',
      'CREATE TRIGGER g BEFORE INSERT ON new.t FOR EACH ROW DO 1',
    ],
    [
      'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM shop.t',
      'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM app.t',
    ],
  ]));

test('what belongs to the old server is left out', async () => {
  await assertBecomes(
    [
      'SET @@SESSION.SQL_LOG_BIN= 0',
      "SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-7'",
      "SET GLOBAL gtid_slave_pos='0-1-5'",
      '/*M!100001 SET @@session.wsrep_on=0 */',
      "CHANGE MASTER TO MASTER_LOG_FILE='binlog.000001'",
      'LOCK TABLES t WRITE',
      '/*!40000 DROP DATABASE IF EXISTS `app`*/',
      "CREATE USER a IDENTIFIED BY 'b'",
      'GRANT ALL ON *.* TO a',
      '/*!50717 SELECT COUNT(*) INTO @x FROM performance_schema.session_variables */',
      'DROP TABLE holdfast_migration_lease',
    ].map((sql) => [sql, '']),
  );
  await assertBecomes([
    ['SET @OLD_AUTOCOMMIT=@@AUTOCOMMIT, @@AUTOCOMMIT=0', 'SET @OLD_AUTOCOMMIT=@@AUTOCOMMIT'],
    [
      "CREATE DATABASE `shop` /*!40100 DEFAULT CHARACTER SET latin1 */ /*!80016 DEFAULT ENCRYPTION='N' */",
      'ALTER DATABASE `new` CHARACTER SET latin1',
    ],
  ]);
});

test('of several databases one must be chosen, and system databases never count', async () => {
  const dump = 'USE a;\nDROP TABLE one;\nUSE mysql;\nDROP TABLE user;\n';
  assert.deepEqual(await translated(dump), ['DROP TABLE one']);
  for (const more of [
    'USE b;\nDROP TABLE two;',
    '-- Host: x    Database: b\nDROP TABLE two;',
    '\nDROP TABLE b.two;',
  ])
    await assert.rejects(translated(dump + more), { line: 6, message: /a and b.*--database/ });
  assert.deepEqual(await translated(`${dump}USE b; DROP TABLE two;`, { requested: 'b' }), ['DROP TABLE two']);
  await assert.rejects(translated(dump, { requested: 'c' }), /no database "c". It has a/);
});

test('a dump that is cut off between two statements is rejected', async () => {
  const start = '/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE="" */;\nCREATE TABLE t (a INT);\n';
  await assert.rejects(translated(start), /cut off: line 1/);
  assert.equal((await translated(`${start}/*!40101 SET SQL_MODE=IFNULL(@OLD_SQL_MODE, '') */;`)).length, 3);
});

test('a character set that hides backslashes in its characters is rejected', () =>
  assert.rejects(translated('/*!40101 SET NAMES gbk */;'), /--default-character-set=utf8mb4/));

test("another tool's export is rejected without its last line, and accepted with the line that the message gives", async () => {
  for (const header of [
    '-- Adminer 5.3.0 MariaDB 10.11.6 dump\r\n',
    '/*\r\n Navicat Premium Data Transfer\r\n*/',
  ]) {
    const cut = `${header}SET FOREIGN_KEY_CHECKS = 0;\nCREATE TABLE t (a INT);\n`;
    const [, ending] =
      /cut off: line 1 .* at its end: (.*)/.exec(String(await translated(cut).catch(String))) ??
      assert.fail(header);
    await translated(cut + ending, { note: (text) => assert.fail(text) });
  }
  const notes: string[] = [];
  await translated('CREATE TABLE t (a INT);', { note: (text) => notes.push(text) });
  assert.match(notes.join(), /no ending/);
});
