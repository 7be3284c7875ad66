import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyNotHarmless } from './harmless-reads.ts';
import { ReadLoad } from './read-load.ts';
import { UnspreadTables } from './unspread-tables.ts';

const CASES: Readonly<Record<string, readonly string[]>> = {
  harmless: [
    'SELECT * FROM t',
    "/* GET_LOCK( */ select COUNT(*), 'a@b; now()' from `t` WHERE a IN (1, 2) AND NOT (b) GROUP BY (c);",
    'WITH c AS (SELECT 1 FROM t) SELECT CAST(a AS DECIMAL(5, 2)) FROM c USE INDEX (i)',
    'SELECT UNIX_TIMESTAMP(created), current_timestamp_column FROM t',
  ],
  write: ['UPDATE t SET a = 1', 'SET STATEMENT a = 1 FOR SELECT 1 FROM t', ''],
  several: ['SELECT 1 FROM t; DELETE FROM t'],
  encoding: ["SELECT '\u00BF\\', f() -- ' FROM t"],
  locks: [
    'SELECT 1 FROM t FOR\nUPDATE',
    'SELECT 1 FROM t LOCK IN SHARE MODE',
    "SELECT 1 FROM t INTO OUTFILE 'f'",
  ],
  function: [
    'SELECT own(a) FROM t',
    'SELECT app.abs(a) FROM t',
    'SELECT `app` . `abs` /**/ (a) FROM t',
    'SELECT `abs`(a) FROM t',
    'SELECT \u00C3\u00A9abs(a) FROM t',
    'SELECT /*!50000 SLEEP(1) */ FROM t',
    'SELECT 1 FROM t WHERE a < NOW()',
    'SELECT UNIX_TIMESTAMP( ) FROM t',
    'SELECT CURRENT_USER FROM t',
    'SELECT NEXT VALUE FOR s FROM t',
  ],
  variable: ['SELECT @a FROM t', 'SELECT @@server_id FROM t'],
  catalog: ['SELECT * FROM `INFORMATION_SCHEMA`.PROCESSLIST', 'SELECT * FROM `mysql` . proc'],
  tableless: ['SELECT 1', 'SELECT 1 FROM DUAL', "SELECT TRIM('a' FROM 'b')"],
};

for (const [reason, statements] of Object.entries(CASES))
  test(`statements are recognized as: ${reason}`, () => {
    for (const sql of statements) assert.equal(whyNotHarmless(sql, true) ?? 'harmless', reason, sql);
  });

test('a view is harmful through another, or if its definition is hidden', () => {
  const tables = new UnspreadTables(
    ['a`b'],
    [
      { name: 'outer', definition: 'select 1 from `app`.`inner`' },
      { name: 'inner', definition: 'select connection_id() from `app`.`t`' },
      { name: 'hidden', definition: '' },
      { name: 'plain', definition: 'select `t`.`a` from `app`.`t`' },
    ],
  );
  const named = ['OUTER', 'hidden', '`a``b`', 'plain', 'outermost'].map((name) =>
    tables.areNamedIn(`SELECT * FROM ${name}`),
  );
  assert.deepEqual(named, [true, true, true, false, false]);
});

test('reads are worth spreading if they overlap, or are slow and frequent', () => {
  const isHigh = (ms: number, every: number): boolean => {
    const load = new ReadLoad();
    for (let now = 0; now <= 5_000; now += every) load.add(ms, now);
    return load.isHigh(5_000);
  };
  assert.deepEqual([isHigh(0.5, 0.25), isHigh(10, 12.5)], [true, true]);
  assert.deepEqual([isHigh(0.2, 0.25), isHigh(10, 100), isHigh(50, 1_000)], [false, false, false]);
});
