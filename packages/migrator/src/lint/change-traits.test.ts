import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeTraitsOf, changesPlanOnly } from './change-traits.ts';

const table = (...lines: readonly string[]): string =>
  ['CREATE TABLE `t` (', ...lines.map((line) => `  ${line},`), ')'].join('\n');
const id = '`id` int(11) NOT NULL';
const points = "`points` int(11) NOT NULL DEFAULT '0' COMMENT 'x'";

function keyTraits(found: string, expected: string): unknown {
  const { hasNewKey, hasNewDefault } = changeTraitsOf([{ object: 'table t', found, expected }], []);
  return { hasNewKey, hasNewDefault };
}

test('a new unique key is distinguished from an existing one', () => {
  const key = 'UNIQUE KEY `by_id` (`id`)';
  assert.deepEqual(keyTraits(table(id), table(id, key)), { hasNewKey: true, hasNewDefault: false });
  assert.deepEqual(keyTraits(table(id, key), table('`id` bigint(20) NOT NULL', key)), {
    hasNewKey: false,
    hasNewDefault: false,
  });
});

test('a changed default is distinguished from a changed type and from a new column', () => {
  const isNew = (found: string, expected: string): unknown =>
    changeTraitsOf([{ object: 'table t', found, expected }], []).hasNewDefault;
  assert.equal(isNew(table(id, points), table(id, points.replace("'0'", '(1 + 1)'))), true);
  assert.equal(isNew(table(id, points), table(id, points.replace('int(11)', 'bigint(20)'))), false);
  assert.equal(isNew(table(id), table(id, points)), false);
});

test('an index change counts as changing only query plans', () => {
  const other = (found: string, expected: string): boolean =>
    changesPlanOnly('x', [{ object: 'table t', found, expected }]);
  const key = 'KEY `by_points` (`points`)';
  assert.equal(other(table(id, points), table(id, points, key)), true);
  assert.equal(other(table(id, key), table(id)), true);
  assert.equal(other(table(id), table(id, points, key)), true);
  assert.equal(other(table(id), table(id, points)), false);
  assert.equal(other(table(id, points), table(id, key)), false);
  assert.equal(other(table(id), table(id, 'UNIQUE KEY `u` (`id`)')), false);
  assert.equal(changesPlanOnly('ALTER TABLE t FORCE', []), true);
  assert.equal(changesPlanOnly('UPDATE t SET id = 1', []), false);
});
