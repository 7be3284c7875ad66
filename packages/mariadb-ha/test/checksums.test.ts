/** The checksums of rows and definitions, on a real server: the smallest change is found, and ranges cover each row once. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ServerSession } from '@holdfast/mariadb';
import {
  checksumOf,
  COMPARING_SESSION,
  describeRange,
  describeTable,
  differingObjects,
  listTables,
  objectDefinitions,
  rangesOf,
  tableDefinition,
  type ComparedTable,
} from '@holdfast/mariadb/compare';
import { startMariadb, testAccounts, type TestServer } from './mariadb.ts';

let server: TestServer;
let session: ServerSession;
before(async () => {
  server = await startMariadb(testAccounts, ['--max-allowed-packet=1M']);
  session = await ServerSession.open(`${server.folder}/mariadb.sock`, testAccounts.admin, 60_000);
  await session.run(COMPARING_SESSION, 'USE app');
});
after(async () => {
  session?.close();
  await server.close();
});

const NAME = "it's `a`?";
const TABLE = "`it's ``a``?`";

async function create(definition: string, rows: string) {
  await session.run(`CREATE OR REPLACE TABLE ${TABLE} ${definition}`, `INSERT INTO ${TABLE} ${rows}`);
  const listed = (await listTables(session, 'app')).find(({ name }) => name === NAME);
  return describeTable(session, listed ?? assert.fail('the table is not listed'));
}

async function allRanges(table: ComparedTable, rows: number) {
  const ranges = [];
  for await (const range of rangesOf(session, table, () => rows)) ranges.push(range);
  return ranges;
}

const CHANGES = [
  ['FLOAT', '1234567', '1234568'],
  ['DOUBLE', '0.1e0 + 0.2e0', '0.3e0'],
  ['DECIMAL(40, 20)', '1', '1.00000000000000000001'],
  ['BIGINT UNSIGNED', '18446744073709551615', '18446744073709551614'],
  ['INT', 'NULL', '0'],
  ['VARCHAR(9)', 'NULL', "''"],
  ['VARCHAR(9)', "'a'", "'A'"],
  ['VARCHAR(9) CHARSET utf16', "'a'", "'a '"],
  ['LONGBLOB', "REPEAT('a', 1000000)", "CONCAT(REPEAT('a', 999999), 'b')"],
  ['JSON', "'[1]'", "'[ 1]'"],
  ['BIT(9)', '256', '1'],
  ["ENUM('a', 'b')", "'a'", "'b'"],
  ['TIMESTAMP(6) NULL', "'2026-10-25 00:30:00'", "'2026-10-25 00:30:00.000001'"],
  ['DATE', 'NULL', "'0000-00-00'"],
  ['UUID', 'UUID()', 'UUID()'],
  ['INET6', "'::1'", "'::2'"],
  ['POINT', 'POINT(1, 2)', 'POINT(2, 1)'],
];

test('the smallest change of a value of each type changes the checksum', async () => {
  for (const [type, one, other] of CHANGES) {
    const table = await create(
      `(a ${type}, b ${type}, c ${type} INVISIBLE, v DOUBLE AS (RAND()))`,
      `(a, b, c) VALUES (${one}, ${one}, ${one})`,
    );
    const first = await checksumOf(session, table, {});
    assert.deepEqual(await checksumOf(session, table, {}), first, type);
    await session.run(`UPDATE ${TABLE} SET c = ${other}`);
    assert.notEqual((await checksumOf(session, table, {})).sum, first.sum, type);
  }
});

test('values that two rows have swapped, and a lost history, change the checksum', async () => {
  const table = await create(
    '(id INT PRIMARY KEY, n INT WITHOUT SYSTEM VERSIONING, m INT) WITH SYSTEM VERSIONING',
    'VALUES (1, 1, 0), (2, 2, 0)',
  );
  const sums = new Set<string>();
  for (const sql of [
    'DO 0',
    `UPDATE ${TABLE} SET n = 3 - n`,
    `UPDATE ${TABLE} SET m = 1`,
    `DELETE HISTORY FROM ${TABLE}`,
  ]) {
    await session.run(sql);
    sums.add((await checksumOf(session, table, {})).sum);
  }
  assert.equal(sums.size, 4);
});

const KEYS = [
  ['a BIGINT UNSIGNED, PRIMARY KEY (a)', '18446744073709551615 - seq', 6],
  ['a DECIMAL(9, 2), PRIMARY KEY (a DESC)', 'seq / 4 - 3', 6],
  ['a VARCHAR(9) CHARSET latin1, PRIMARY KEY (a)', "CONCAT(IF(seq % 2, 'é', 'Z'), '\\'', seq)", 6],
  ['a CHAR(9) CHARSET utf16 NOT NULL, UNIQUE (a)', "CONCAT('🔑', seq)", 6],
  ['a BINARY(16), PRIMARY KEY (a)', 'UNHEX(MD5(seq))', 6],
  ['a UUID, PRIMARY KEY (a)', "INSERT(MD5(seq), 13, 5, '40008')", 6],
  ['a TIMESTAMP(3), b INT, PRIMARY KEY (a, b)', 'FROM_UNIXTIME(1 + seq % 4 / 8), seq', 6],
  ['a INT, b TEXT, PRIMARY KEY (a, b(5))', 'seq % 2, seq', 3],
  ['a FLOAT, PRIMARY KEY (a)', 'seq / 7', 1],
  ['a INT, UNIQUE (a)', 'NULLIF(seq, 3)', 1],
] as const;

test('the ranges of each kind of key cover every row once', async () => {
  for (const [definition, values, count] of KEYS) {
    const table = await create(`(${definition})`, `SELECT ${values} FROM seq_1_to_53`);
    const ranges = await allRanges(table, 10);
    let rows = 0;
    let sum = 0;
    for (const range of ranges) {
      const found = await checksumOf(session, table, range);
      rows = rows + found.rows;
      sum = sum + Number(found.sum);
    }
    assert.deepEqual(
      [ranges.length, { rows, sum: String(sum) }],
      [count, await checksumOf(session, table, {})],
      definition,
    );
    assert.equal(rows, 53);
  }
});

test('a range is described by its key, and a forged key is refused', async () => {
  const table = await create('(a INT, b CHAR(2), PRIMARY KEY (a, b))', "SELECT seq, 'é' FROM seq_1_to_5");
  const ranges = await allRanges(table, 2);
  assert.equal(describeRange(table.key, ranges[1] ?? {}), '(a, b) above (2, "é") up to (4, "é")');
  await assert.rejects(
    checksumOf(session, table, { after: [Buffer.from('1 OR 1').toString('hex'), ''] }),
    /cannot have this key/,
  );
});

test('definitions differ by what was defined, and not by counters or an event’s status', async () => {
  const table = await create('(id INT AUTO_INCREMENT PRIMARY KEY)', 'VALUES (1)');
  await session.run(
    'CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1',
    'CREATE FUNCTION f() RETURNS INT NO SQL RETURN 1',
  );
  const definition = await tableDefinition(session, table);
  const objects = await objectDefinitions(session, 'app');
  await session.run(`INSERT INTO ${TABLE} VALUES (7)`, 'ALTER EVENT e DISABLE ON SLAVE');
  assert.equal(await tableDefinition(session, table), definition);
  await session.run(
    'CREATE OR REPLACE FUNCTION f() RETURNS INT NO SQL RETURN 2',
    'CREATE VIEW v AS SELECT 1',
    `ALTER TABLE ${TABLE} ROW_FORMAT = COMPACT`,
  );
  assert.notEqual(await tableDefinition(session, table), definition);
  assert.deepEqual(differingObjects(objects, await objectDefinitions(session, 'app')), [
    'function f',
    'view v',
  ]);
});
