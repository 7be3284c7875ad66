import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { initFileSql, optionLines, setGlobalSql } from './setting-syntax.ts';

test('sizes, switches and defaults are written as SQL takes them', () => {
  assert.equal(setGlobalSql(['max_allowed_packet', '64M']), 'SET GLOBAL `max_allowed_packet` = 67108864');
  assert.equal(setGlobalSql(['userstat', 'true']), setGlobalSql(['userstat', 'ON']));
  assert.equal(setGlobalSql(['userstat', undefined]), 'SET GLOBAL `userstat` = DEFAULT');
});

test('any value stays one literal in SQL, and one quoted value in an option file', async () => {
  const unit = fc.constantFrom('"', "'", '\\', '#', ';', '\n', ' ', '1', 'M', 'é', '-');
  await fc.assert(
    fc.property(fc.string({ unit }), (value) => {
      assert.match(setGlobalSql(['x', value]), /^SET GLOBAL `x` = (?:-?\d+|_utf8mb4 x'[0-9a-f]*')$/);
      assert.match(initFileSql({ x: value }).join(''), /^[A-Z ;]+ _utf8mb4 x'[0-9a-f]+'; END$/);
      assert.match(optionLines({ x: value }), /^loose-x = "(?:[^"\\\n]|\\[n"\\])*"\n$/);
    }),
  );
});
