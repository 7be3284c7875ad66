import assert from 'node:assert/strict';
import { test } from 'node:test';
import { syntheticValue, shiftedRow, type FillColumn } from './synthetic-rows.ts';

function values(column: Partial<FillColumn> & Pick<FillColumn, 'type'>): unknown[] {
  const whole = { name: 'a', wholeType: column.type, length: null, isJson: false, ...column };
  return [1, 2, 3].map((number) => syntheticValue(whole, number));
}

test('a synthetic value fits its type, and differs between rows where possible', () => {
  assert.deepEqual(values({ type: 'bigint' }), [1, 2, 3]);
  assert.deepEqual(values({ type: 'varchar', length: 10 }), ['x'.repeat(8), 'x'.repeat(10), 'xxxx']);
  assert.deepEqual(values({ type: 'enum', wholeType: "enum('a','b')" }), ['a', 'b', 'a']);
  assert.deepEqual(values({ type: 'longtext', length: 4_294_967_295, isJson: true }), ['{}', '{}', '{}']);
  assert.deepEqual(values({ type: 'date' })[0], '2020-01-20');
  assert.deepEqual(values({ type: 'varbinary', length: 2 })[0], Buffer.from('aa'));
});

test('columns that must differ within a row get different numbers', () => {
  const column = { name: 'a', type: 'int', wholeType: 'int(11)', length: null, isJson: false };
  assert.deepEqual(shiftedRow([column, column, column], 4), [4, 5, 1]);
});
