import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WriteEffect } from './effect.ts';
import { isExcused, rowChangesOf } from './row-changes.ts';

const change = (action: 'insert' | 'update' | 'delete', table = 't'): WriteEffect[number] => ({
  table,
  action,
  key: {},
  cells: {},
});
const added = change('insert');
const changed = change('update');
const removed = change('delete');

test('different rows are tolerated if a migration only inserts', () => {
  assert.equal(isExcused(rowChangesOf([added, added], []), []), true);
  assert.equal(isExcused(rowChangesOf([added, changed], []), []), false);
  assert.equal(isExcused(rowChangesOf([], ['t']), [removed]), false);
});

test('deleted rows are reported, except for a statement that deletes them too', () => {
  const removing = rowChangesOf([removed], []);
  assert.equal(isExcused(removing, []), false);
  assert.equal(isExcused(removing, [changed]), false);
  assert.equal(isExcused(removing, [removed]), true);
});

test('only otherwise empty tables count as synthetic', () => {
  assert.equal(rowChangesOf([removed], ['t']).isMadeUp, true);
  assert.equal(rowChangesOf([removed, change('delete', 'u')], ['t']).isMadeUp, false);
});
