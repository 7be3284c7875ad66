import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { splitDump, type DumpStatement } from './split-dump.ts';

async function split(chunks: Iterable<string>, longest = 1_000_000): Promise<DumpStatement[]> {
  const found: DumpStatement[] = [];
  for await (const one of splitDump(chunks, longest)) if (!one.isComment) found.push(one);
  return found;
}

const sqlOf = async (text: string): Promise<string[]> => (await split([text])).map(({ sql }) => sql.trim());

const tricky = fc.constantFrom(
  ';',
  ';;',
  '$$',
  "'",
  '"',
  '`',
  '\\',
  '\n',
  '-- ',
  '#',
  '/*',
  '*/',
  '\\! ls',
  '\0',
  '\xff',
  '\nDELIMITER //\n',
);
const value = fc.array(tricky).map((parts) => `'${parts.join('').replaceAll(/['\\]/g, '\\$&')}'`);
const statement = fc
  .array(value)
  .map((values) => `INSERT INTO \`a;'\` /* ;' */ VALUES (1-1,\\N,${values.join()})`);
const filler = fc.constantFrom(
  '',
  '\n',
  '\r\n',
  "-- it's;\n",
  '--\n',
  '# ;\n',
  '/* ; */',
  '/*M!999999\\- enable the sandbox mode */ \n',
);
const part = fc.record({ sql: statement, before: filler, delimiter: fc.constantFrom(';', ';;', '$$') });

test('any bytes in strings survive, with the right lines, however the file arrives in chunks', async () => {
  await fc.assert(
    fc.property(fc.array(part), fc.integer({ min: 1, max: 60 }), async (parts, size) => {
      let text = '';
      const expected = parts.map(({ sql, before, delimiter }) => {
        text += `\nDELIMITER ${delimiter}\r\n${before}`;
        const line = text.split('\n').length;
        text += sql + delimiter;
        return { sql, line };
      });
      const found = await split(text.match(new RegExp(`[^]{1,${size}}`, 'g')) ?? []);
      assert.deepEqual(
        found.map(({ sql, line }) => ({ sql, line })),
        expected,
      );
    }),
  );
});

test('a file that is cut off inside a statement is rejected', async () => {
  await fc.assert(
    fc.property(statement, fc.nat(), (sql, cut) =>
      assert.rejects(split([`SET a = 1;\n${sql.slice(0, 1 + (cut % sql.length))}`]), {
        line: 2,
        message: /cut off/,
      }),
    ),
  );
});

test("the client's commands are rejected with their line", async () => {
  for (const command of [
    '\\! touch x',
    '\\. other.sql',
    'source other.sql',
    'system ls',
    'SELECT 1 \\! ls',
    '/*!50000 \\! ls */',
  ])
    await assert.rejects(split([`SET a = 1;\n${command}\n;`]), {
      line: 2,
      message: /command of the mariadb client/,
    });
});

test('a backslash is an ordinary character while the dump says so', async () => {
  const statements = [
    "SET sql_mode = 'NO_BACKSLASH_ESCAPES'",
    "DO 'a\\'",
    'SET sql_mode = @old',
    "DO 'a\\';'",
  ];
  assert.deepEqual(await sqlOf(`${statements.join(';\n')};`), statements);
});

test('a statement without an end is rejected before it fills the memory', async () => {
  let read = 0;
  function* endless(): Generator<string> {
    yield "INSERT INTO t VALUES ('";
    for (; ; read += 100) yield 'x'.repeat(100);
  }
  await assert.rejects(split(endless(), 1_000), /max_allowed_packet of 1000 bytes/);
  assert.ok(read < 2_200);
});
