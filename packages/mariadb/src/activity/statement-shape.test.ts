import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { escape } from 'mysql2';
import { READ_LENGTH, shapeInAnyMode, statementShape, type Quoting } from './statement-shape.ts';

test('statements that differ only in their values have one shape', () => {
  assert.equal(
    statementShape('SELECT *\n  FROM `item` WHERE id IN (1, 2.5, 0xFF) AND name = "it\'s"'),
    'SELECT * FROM `item` WHERE id IN (?, ...) AND name = ?',
  );
});

test('no value is shown, whatever precedes it and wherever the statement is truncated', async () => {
  const before = fc.constantFrom(
    '',
    "/* user's list */",
    "# it's\n",
    "-- it's\n",
    "`it's`,",
    '"it\'s",',
    "'/*',",
  );
  await fc.assert(
    fc.property(before, fc.string(), fc.nat(), (first, text, cut) => {
      const sql = `SELECT ${first} 1 FROM m WHERE token = ${escape(`${text}\nhunter`)} /* hunter */`;
      for (const seen of [sql, sql.slice(0, sql.length - (cut % 20))])
        assert.doesNotMatch(statementShape(seen), /hunt/);
    }),
  );
});

test('lists, rows, signs and savepoints do not make shapes of their own, but names do', () => {
  const cases = {
    "INSERT INTO t1 (a, b) VALUES (1, NOW()), (-2, 'x'), (3, NULL) ON DUPLICATE KEY UPDATE b = VALUES(b)":
      'INSERT INTO t1 (a, b) VALUES (...) ON DUPLICATE KEY UPDATE b = VALUES(b)',
    "INSERT INTO t VALUES (1, 'a'), (2, 'cut off": 'INSERT INTO t VALUES (...)',
    'SELECT `2fa`, t0.c1 FROM größe2 t0 WHERE a IN (7) AND b = -.5e3':
      'SELECT `2fa`, t0.c1 FROM größe2 t0 WHERE a IN (?, ...) AND b = ?',
    'RELEASE SAVEPOINT `s140_x12`': 'RELEASE SAVEPOINT ?',
  };
  for (const [sql, shape] of Object.entries(cases)) assert.equal(statementShape(sql), shape);
});

test("quotes are read as the session's sql_mode says", () => {
  const sql = String.raw`SELECT "name" FROM t WHERE a = 'C:\' AND b = 'hunter'`;
  assert.equal(
    statementShape(sql, { hasEscapes: false, hasAnsiQuotes: true }),
    'SELECT "name" FROM t WHERE a = ? AND b = ?',
  );
});

interface Session extends Quoting {
  readonly hasBrackets: boolean;
}

const SESSIONS: fc.Arbitrary<Session> = fc
  .record({ hasEscapes: fc.boolean(), hasAnsiQuotes: fc.boolean(), hasBrackets: fc.boolean() })
  .map((one) => ({ ...one, hasAnsiQuotes: one.hasAnsiQuotes || one.hasBrackets }));
const AWKWARD = fc.string({
  unit: fc.constantFrom("'", '"', '`', '\\', '[', ']', '/*', '*/', '#', '-- ', '\n', ' ', 'a'),
  maxLength: 4,
});

/** Generates the names, comments and values that are valid in this session. Every value has the word `hunter`. */
function partsIn({ hasEscapes, hasAnsiQuotes, hasBrackets }: Session): fc.Arbitrary<string> {
  const doubled = (text: string, mark: string): string => text.replaceAll(mark, mark + mark);
  const names = [['`', '`'], ...(hasAnsiQuotes ? [['"', '"']] : []), ...(hasBrackets ? [['[', ']']] : [])];
  const name = fc
    .tuple(AWKWARD, fc.constantFrom(...names))
    .map(([text, [open = '', close = '']]) => `${open}n${doubled(text, close)}${close}`);
  const value = fc
    .tuple(AWKWARD, AWKWARD, fc.constantFrom("'", hasAnsiQuotes ? "'" : '"'), fc.boolean())
    .map(([before, after, mark, prefersBackslash]) => {
      const text = hasEscapes ? doubled(`${before}hunter${after}`, '\\') : `${before}hunter${after}`;
      return mark + text.replaceAll(mark, (hasEscapes && prefersBackslash ? '\\' : mark) + mark) + mark;
    });
  const comment = AWKWARD.map((text) => `/* ${text.replaceAll('/', '')} hunter */`);
  return fc.oneof(
    name,
    value,
    comment,
    value.map((one) => `/*!50000 ${one} */`),
  );
}

const STATEMENTS = SESSIONS.chain((session) =>
  fc.record({
    session: fc.constant(session),
    sql: fc.array(partsIn(session), { maxLength: 6 }).map((parts) => `SELECT ${parts.join(', ')}`),
    cut: fc.nat(20),
  }),
);

function assertHidesValues(shape: (sql: string, session: Session) => string): Promise<void> {
  return fc.assert(
    fc.property(STATEMENTS, ({ session, sql, cut }) => {
      for (const seen of [sql, sql.slice(0, sql.length - cut)])
        assert.doesNotMatch(shape(seen, session), /hunt/);
    }),
    { numRuns: 3_000 },
  );
}

test('no value is shown in any sql_mode, whether or not the mode is known', async () => {
  await assertHidesValues(shapeInAnyMode);
  await assertHidesValues(statementShape);
});

test('that check catches a shape that assumes the default mode', async () => {
  await assert.rejects(assertHidesValues((sql) => statementShape(sql)));
});

test('a statement of an unknown session is cut only where its meaning depends on the session', () => {
  const cases = {
    "UPDATE t SET home = 'C:\\', token = 'hunter'": 'UPDATE t SET home = ? ...',
    "UPDATE t SET gbk = '?\\\\' hunter'": 'UPDATE t SET gbk = ? ...',
    "SELECT 1 AS `a?``, 'hunter', 2 AS `z`": 'SELECT ? AS `a ...',
    "SELECT `a中``, 'hunter', `z`": 'SELECT `a ...',
    'SELECT `café`, `名前` FROM t': 'SELECT `café`, `名前` FROM t',
    "SELECT [it's], 'hunter'": 'SELECT ...',
    "SELECT [a], \"b\" FROM t WHERE c = 'it''s\\n' AND d = 1": 'SELECT [a], ? FROM t WHERE c = ? AND d = ?',
  };
  for (const [sql, shape] of Object.entries(cases)) assert.equal(shapeInAnyMode(sql), shape);
});

test('a character whose second byte looks like a backslash or a backtick shows no value', () => {
  const cases = {
    "UPDATE t SET a = '\u00D5\\', b = 'hunter'": 'UPDATE t SET a = ? ...',
    "UPDATE t SET a = '\u00D5\\\\'s hunter'": 'UPDATE t SET a = ? ...',
    "SELECT `a\u00D5``, 'hunter', `z`": 'SELECT `a ...',
    'UPDATE `café` SET a = \'{\\"é\\"}\\n\', b = 1': 'UPDATE `café` SET a = ?, b = ?',
  };
  for (const [sql, shape] of Object.entries(cases)) assert.equal(statementShape(sql), shape);
});

/** Returns the CPU time of the fastest of several runs, in microseconds. Other processes do not add to it. */
function costOf(sql: string): number {
  const once = (): number => {
    const before = process.threadCpuUsage();
    for (let n = 0; n < 20; n += 1) statementShape(sql);
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };
  return Math.min(once(), once(), once());
}

test('no repetitive text costs much more than an ordinary one of the same length', async () => {
  const filled = (start: string, unit: string, end: string): string =>
    start + unit.repeat(Math.floor((READ_LENGTH - start.length - end.length) / unit.length)) + end;
  // The kernel may count CPU time in ticks of 10 ms.
  const limit = 20 * costOf(filled('SELECT ', "a = 1, b = 'c', ", '')) + 20_000;
  const piece = fc.string({
    unit: fc.constantFrom(
      ...'1 . e 0x a \' " ` \\ [ ] ( ) , ? - ; /* /*! */ in( values( savepoint'.split(' '),
      ' ',
    ),
    minLength: 1,
    maxLength: 3,
  });
  await fc.assert(
    fc.property(piece, piece, piece, (start, unit, end) => costOf(filled(start, unit, end)) < limit),
    { numRuns: 40, examples: [['SELECT ', '1', 'a']] },
  );
});
