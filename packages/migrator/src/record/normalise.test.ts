import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { usualEscapes } from '@holdfast/mariadb/sql';
import { mayBeParameters, normalise, valuesOf, written } from './normalise.ts';
import { syntheticNumber, syntheticText } from './synthetic.ts';

const reading = { words: new Map([['open', 'Open']]), escapes: usualEscapes };

interface Shown {
  readonly statement: string;
  readonly parameters: readonly string[];
}

function shown(sql: string): Shown | undefined {
  const pieces = normalise(sql, reading);
  if (!pieces) return undefined;
  const parameters = valuesOf(pieces).map(({ parameter: { type, value } }) => `${type} ${String(value)}`);
  return { statement: written(pieces, () => true), parameters };
}

test('each literal becomes a parameter of its kind, with a synthetic value', () => {
  assert.deepEqual(
    shown(
      "SELECT a1, `b 2`, t.c3 FROM t WHERE n = 'O''Brien\\'s' AND d >= '2024-05-06' AND at < \"2024-05-06 07:08:09.12\"" +
        " AND x > -12.75 AND b = X'0aff' AND i = 4711 AND z = 0 AND s = 'open' AND j = '{\"a\": 5}' AND e = 1e5",
    ),
    {
      statement:
        'SELECT a1, `b 2`, t.c3 FROM t WHERE n = ? AND d >= ? AND at < ?' +
        ' AND x > -? AND b = ? AND i = ? AND z = ? AND s = ? AND j = ? AND e = ?',
      parameters: [
        'varchar xxxxxxxx',
        'date 2020-01-20',
        'datetime 2020-01-20 03:14:08.12',
        'decimal 1.10',
        'blob 6161',
        'int 1',
        'int 0',
        'varchar Open',
        'json {}',
        'double 1e0',
      ],
    },
  );
});

test('a time as the server logs it is one value', () => {
  assert.deepEqual(shown("SELECT 1 FROM t WHERE a = TIMESTAMP'2024-05-06 07:08:09.120000'"), {
    statement: 'SELECT ? FROM t WHERE a = ?',
    parameters: ['int 1', 'datetime 2020-01-20 03:14:08.123456'],
  });
});

test('ENUM and SET members from the schema are kept, also in lists', () => {
  assert.deepEqual(
    shown("SELECT 1 FROM t WHERE a = 'OPEN,open' AND b = 'open,sesame'")?.parameters.slice(1),
    ['varchar Open,Open', 'varchar xxxxxxxx'],
  );
});

test('a LIMIT of several rows stays several, and an OFFSET becomes zero', () => {
  const counts = (end: string): unknown => shown(`SELECT a FROM t LIMIT ${end}`)?.parameters;
  assert.deepEqual(counts('1'), ['int 1']);
  assert.deepEqual(counts('250'), ['int 10']);
  assert.deepEqual(counts('250 OFFSET 500'), ['int 10', 'int 0']);
  assert.deepEqual(counts('500, 250'), ['int 0', 'int 10']);
});

test('comments are removed, and the statement keeps its form apart from the data', () => {
  assert.equal(
    shown('SELECT /* for anna */ a FROM t -- of anna\n WHERE b=? # anna\n')?.statement,
    'SELECT a FROM t WHERE b=?',
  );
});

test('IN lists and INSERT rows are shortened, but function arguments are not', () => {
  const lists = (sql: string): string | undefined => shown(sql)?.statement;
  assert.equal(lists('SELECT 1 FROM t WHERE a IN (1, 2, 3, 4, 5)'), 'SELECT ? FROM t WHERE a IN (?, ?, ?)');
  assert.equal(
    lists("INSERT INTO t VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'), (5, 'e')"),
    'INSERT INTO t VALUES (?, ?), (?, ?), (?, ?)',
  );
  assert.equal(lists('CALL p(1, 2, 3, 4, 5)'), 'CALL p(?, ?, ?, ?, ?)');
});

test('where the server accepts no parameter, a synthetic literal is used', () => {
  const pieces = normalise("SELECT CAST(a AS CHAR(20)) AS 'Anna' FROM t ORDER BY 2", reading) ?? [];
  assert.equal(
    written(pieces, () => false),
    "SELECT CAST(a AS CHAR(1)) AS 'xxxx' FROM t ORDER BY 1",
  );
  assert.deepEqual(mayBeParameters(pieces), [true, true, false]);
});

test('a statement with unclosed quotes is discarded', () => {
  assert.equal(shown("SELECT 'O'Brien'"), undefined);
  assert.equal(shown('SELECT /*! 1 */'), undefined);
});

/** This marker is in every secret, and in no synthetic value. */
const mark = 'kqz';
const secret = fc
  .tuple(fc.string({ unit: 'binary', maxLength: 20 }), fc.string({ unit: 'binary', maxLength: 20 }))
  .map(([before, after]) => `${before}${mark}${after}`);
const escaped = (text: string): string =>
  text
    .replaceAll('\\', '\\\\')
    .replaceAll("'", "''")
    .replaceAll('"', String.raw`\"`);
const place = fc.constantFrom(
  (text: string) => `a = '${escaped(text)}'`,
  (text: string) => `a = "${escaped(text).replaceAll("''", String.raw`\'`)}"`,
  (text: string) => `a IN ('x', '${escaped(text)}', '${escaped(text)}')`,
  (text: string) => `a LIKE '%${escaped(text)}%'`,
  (text: string) => `a = _utf8mb4'${escaped(text)}'`,
  (text: string) => `a = x'${Buffer.from(text).toString('hex')}'`,
  (text: string) => `a = '{"k": ${escaped(JSON.stringify(text))}}'`,
  (text: string) => `a = 1 /* ${text.replaceAll('*/', '').replace(/^!|^M!/, '')} */`,
  (text: string) => `a = 1 -- ${text.replaceAll('\n', '')}\n`,
  (text: string) => `a = '2024-01-01${escaped(text)}'`,
);

test('no secret gets through, wherever it is', async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(secret, place), { minLength: 1, maxLength: 6 }), (secrets) => {
      const conditions = secrets.map(([text, at]) => at(text)).join(' AND ');
      const pieces = normalise(`SELECT b FROM t WHERE ${conditions}`, reading) ?? [];
      const all = JSON.stringify([
        written(pieces, () => true),
        written(pieces, () => false),
        valuesOf(pieces),
      ]);
      assert.ok(pieces.length > 0);
      assert.ok(!all.includes(mark) && !all.includes(Buffer.from(mark).toString('hex')), all);
    }),
    { numRuns: 300 },
  );
});

test('any string is replaced by one of a few forms', async () => {
  const forms =
    /^(?:%?x*%?|1+|1\.10*|\{\}|\[\]|\$\.x|2020-01-20(?:[ T]03:14:08(?:\.1?2?3?4?5?6?)?(?:Z|\+00:00)?)?|03:14:08|0{8}-0{4}-4000-8000-0{11}1)$/;
  const texts = fc.oneof(fc.string({ unit: 'binary' }), fc.json(), fc.uuid(), fc.date().map(String));
  await fc.assert(
    fc.property(texts, (text) => {
      assert.match(String(syntheticText(text, new Map()).parameter.value), forms);
    }),
  );
});

test('any number is replaced by one of a few values', async () => {
  const numbers = fc.oneof(
    fc.nat().map(String),
    fc.bigInt({ min: 0n }).map(String),
    fc.double({ min: 0, noNaN: true }).map(String),
  );
  await fc.assert(
    fc.property(numbers, (text) => {
      assert.match(String(syntheticNumber(text).parameter.value), /^(?:0|1|1\.10*|1e0)$/);
    }),
  );
});
