import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { whyServerDependent, type Cause } from './server-dependent.ts';

/** Clauses of ALTER TABLE. Their tokens are separated by spaces, so that tests can put comments between them. */
const ordinary = [
  'ADD note VARCHAR ( 20 )',
  "ADD COLUMN state ENUM ( 'new' , 'UUID()' ) NOT NULL DEFAULT 'new' COMMENT 'AUTO_INCREMENT' AFTER id",
  'ADD price DECIMAL ( 10 , 2 ) DEFAULT - 1.5e-3 CHECK ( price < total / 2 )',
  "ADD flag BIT DEFAULT b'0'",
  "ADD label TEXT DEFAULT _utf8mb4'it''s' COLLATE utf8mb4_bin",
  'ADD label TEXT DEFAULT "a"',
  'ADD serial INT DEFAULT NULL',
  'ADD COLUMN serial INT DEFAULT 0x1F',
  'ADD uuid UUID',
  'ADD created TIMESTAMP DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP',
  'ADD tags JSON DEFAULT ( JSON_ARRAY ( ) )',
  'ADD ( a INT DEFAULT 1 , b BOOL DEFAULT TRUE )',
  'ADD total INT AS ( a * COALESCE ( `b` , 1 ) ) STORED',
  'ADD luck DOUBLE AS ( RAND ( ) ) VIRTUAL',
  'ADD owner INT REFERENCES users ( id ) ON DELETE SET DEFAULT ON UPDATE CASCADE',
  'ADD UNIQUE KEY serial ( serial )',
  'ADD CONSTRAINT c FOREIGN KEY ( a ) REFERENCES users ( id )',
  'CHANGE old serial BIGINT NOT NULL',
  'CHANGE COLUMN old serial BIGINT NOT NULL',
  'ALTER COLUMN a DROP DEFAULT',
  'DROP COLUMN a',
  'DROP SYSTEM VERSIONING',
  'AUTO_INCREMENT = 1000',
  'DEFAULT CHARSET utf8mb4',
  'ALGORITHM = DEFAULT',
];

const dependent: readonly (readonly [clause: string, cause: Cause, reason: RegExp])[] = [
  ['ADD token CHAR ( 36 ) NOT NULL DEFAULT UUID ( )', 'default', /calls UUID\(\)/],
  ['ADD COLUMN IF NOT EXISTS token TEXT DEFAULT ( MD5 ( RAND ( ) ) )', 'default', /calls RAND\(\)/],
  ['ADD ( a INT , b DOUBLE DEFAULT - RAND ( ) )', 'default', /calls RAND\(\)/],
  ['ADD token TEXT DEFAULT `uuid` ( )', 'default', /calls UUID\(\)/],
  ['ADD token TEXT DEFAULT "uuid" ( )', 'default', /calls UUID\(\)/],
  ['ADD token TEXT DEFAULT FUTURE_FUNCTION ( )', 'default', /calls FUTURE_FUNCTION\(\)/],
  ['ADD who TEXT DEFAULT CURRENT_USER', 'default', /calls CURRENT_USER\(\)/],
  ['ADD host TEXT DEFAULT @@hostname', 'default', /reads a variable/],
  ['ADD n INT DEFAULT NEXT VALUE FOR numbers', 'default', /reads a sequence/],
  ['ADD n INT DEFAULT numbers . nextval', 'default', /reads numbers/],
  ['ADD n INT DEFAULT CASE WHEN 1 THEN RAND ( ) END', 'default', /calls RAND\(\)/],
  ["ADD n DATE DEFAULT INTERVAL '1' DAY + SYSDATE ( )", 'default', /calls SYSDATE\(\)/],
  ['ADD n DOUBLE DEFAULT ( luck )', 'default', /reads luck/],
  ['ADD token TEXT , ALTER token SET DEFAULT UUID ( )', 'default', /calls UUID\(\)/],
  ['ADD w INT AS ( WEEK ( day ) ) PERSISTENT', 'generated', /calls WEEK\(\)/],
  ['ADD id INT AUTO_INCREMENT PRIMARY KEY FIRST', 'auto-increment', /order of rows/],
  ['ADD COLUMN id SERIAL', 'auto-increment', /order of rows/],
  ['ADD ( id INT SERIAL DEFAULT VALUE )', 'auto-increment', /order of rows/],
  ['CHANGE COLUMN a id SERIAL', 'auto-increment', /order of rows/],
  ['MODIFY id BIGINT AUTO_INCREMENT', 'auto-increment', /order of rows/],
  ['ADD SYSTEM VERSIONING', 'versioning', /own time/],
];

const seeded = { seed: 51, numRuns: 500 };
const gap = fc.constantFrom(' ', '\n\t', ' /* DEFAULT UUID(), */ ', " -- it's RAND()\n", ' # (\n');
const wrapping = fc.constantFrom<(sql: string) => string>(
  (sql) => sql,
  (sql) => `/* holdfast 1 */ ${sql}`,
  (sql) => `SET STATEMENT lock_wait_timeout = 1, sql_mode = 'FOR' FOR ${sql}`,
  (sql) => `/*!100100 ${sql} */`,
);
const disguise = fc.record({ gaps: fc.array(gap, { minLength: 1 }), wrap: wrapping, isLower: fc.boolean() });
const others = fc.array(fc.constantFrom(...ordinary), { maxLength: 3 });

function written(
  clauses: readonly string[],
  { gaps, wrap, isLower }: { gaps: string[]; wrap: (sql: string) => string; isLower: boolean },
): string {
  const words = `ALTER TABLE orders ${clauses.join(' , ')}`.split(' ');
  const sql = wrap(words.map((word, at) => `${word}${gaps[at % gaps.length]}`).join(''));
  return isLower ? sql.toLowerCase() : sql;
}

test('ordinary changes are safe, in any combination and spelling', async () => {
  await fc.assert(
    fc.property(others, disguise, (clauses, how) => {
      assert.equal(whyServerDependent(written(clauses, how)), undefined);
    }),
    seeded,
  );
});

test('a dependent clause is found among any others, in any spelling', async () => {
  await fc.assert(
    fc.property(others, fc.constantFrom(...dependent), others, disguise, (...[before, one, after, how]) => {
      const [clause, cause, reason] = one;
      const found = whyServerDependent(written([...before, clause, ...after], how));
      assert.deepEqual([found?.table, found?.cause], [{ name: 'orders' }, cause]);
      assert.match(found?.reason ?? '', reason);
    }),
    seeded,
  );
});

test('any quoted name of a schema and a table is returned as it is', async () => {
  const name = fc.string({ minLength: 1, unit: fc.constantFrom(...'a$é`"\'.,( /*#-'.split('')) });
  await fc.assert(
    fc.property(name, name, fc.constantFrom('`', '"'), (schema, table, quote) => {
      const quoted = [schema, table].map((text) => quote + text.replaceAll(quote, quote + quote) + quote);
      const found = whyServerDependent(`ALTER TABLE IF EXISTS ${quoted.join('.')} WAIT 5 ADD id SERIAL`);
      assert.deepEqual(found?.table, { schema, name: table });
    }),
    seeded,
  );
  assert.deepEqual(whyServerDependent('ALTER ONLINE IGNORE TABLE $a$1 FORCE')?.table, { name: '$a$1' });
});

test('any text is classified', async () => {
  const pieces = fc.constantFrom(...'( ) , \' " ` \\ /*! */ . ADD DEFAULT AS STORED SET FOR a'.split(' '));
  await fc.assert(
    fc.property(fc.array(pieces), (words) => {
      assert.doesNotThrow(() => whyServerDependent(`ALTER TABLE ${words.join(' ')}`));
    }),
    seeded,
  );
  assert.equal(
    whyServerDependent(`ALTER TABLE t ADD a INT DEFAULT ${'('.repeat(50_000)}@a`)?.cause,
    'default',
  );
});

test('statements that compute nothing for existing rows are safe', () => {
  for (const sql of [
    'CREATE TABLE t (id SERIAL, token UUID DEFAULT UUID())',
    'CREATE TABLE t SELECT UUID() FROM u',
    'ALTER TABLE t ALTER token SET DEFAULT UUID(), ADD INDEX (token)',
    'ALTER TABLE t MODIFY token UUID NOT NULL DEFAULT UUID()',
    'CREATE PROCEDURE p() ALTER TABLE t ADD id SERIAL',
    "UPDATE t SET a = UUID(), b = 'ALTER TABLE t ADD id SERIAL'",
    'ALTER TABLE t ADD a INT /*!80000 DEFAULT RAND() */',
  ]) {
    assert.equal(whyServerDependent(sql), undefined, sql);
  }
});

test('a clause is found whatever a backslash means, and whichever server runs a comment', () => {
  for (const sql of [
    String.raw`ALTER TABLE t ADD a TEXT DEFAULT '\', ADD b TEXT DEFAULT UUID()`,
    String.raw`ALTER TABLE t ADD a TEXT DEFAULT '\'', ADD b TEXT DEFAULT UUID()`,
    String.raw`ALTER TABLE t ADD "a\" TEXT DEFAULT '\'', ADD b TEXT DEFAULT UUID()`,
    'ALTER TABLE t ADD b TEXT /*M!110700 DEFAULT UUID_v7() */',
    'ALTER TABLE t ADD b TEXT DEFAULT /*M!110700 1 COMMENT */ UUID()',
  ]) {
    assert.equal(whyServerDependent(sql)?.cause, 'default', sql);
  }
});

test('fractions of a second count only on Galera', () => {
  const causes = (clause: string): unknown[] =>
    [false, true].map((isGalera) => whyServerDependent(`ALTER TABLE t ${clause}`, { isGalera })?.cause);
  for (const clause of [
    'ADD a DATETIME(6) DEFAULT NOW()',
    'ADD a TEXT DEFAULT (CURTIME(3))',
    'MODIFY a TIMESTAMP(3) NOT NULL',
  ])
    assert.deepEqual(causes(clause), [undefined, 'fraction'], clause);
  for (const clause of [
    ...ordinary,
    'ADD a DATETIME(6) ON UPDATE NOW(6)',
    'MODIFY a DATETIME(6) DEFAULT NOW(6)',
  ])
    assert.deepEqual(causes(clause), [undefined, undefined], clause);
});

test('a changed setting counts if it is not sent and the statement may read it', () => {
  const counts = (setting: string, sql: string, isGalera = false): boolean =>
    whyServerDependent(sql, { isGalera, changedSettings: ['sql_mode', setting] })?.cause === 'setting';
  assert.ok(counts('time_zone', 'ALTER TABLE t MODIFY a DATETIME', true));
  assert.ok(!counts('time_zone', 'ALTER TABLE t MODIFY a DATETIME'));
  assert.ok(!counts('time_zone', 'CREATE TABLE t (a TIMESTAMP DEFAULT NOW())', true));
  assert.ok(counts('default_storage_engine', 'CREATE TABLE IF NOT EXISTS t (a INT)'));
  assert.ok(!counts('default_storage_engine', 'CREATE TABLE t (a INT) ENGINE = InnoDB'));
  const converting = "SET STATEMENT old_mode = '' FOR ALTER TABLE t CONVERT TO CHARACTER SET utf8";
  assert.deepEqual([counts('none', converting, true), counts('none', converting)], [true, false]);
  assert.ok(!counts('constructor', 'CREATE TABLE t (a INT)'));
});
