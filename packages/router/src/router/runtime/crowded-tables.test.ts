import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dropVisitorsUntil } from './crowded-tables.ts';

const NOW = 1_000_000;

test('the fuller a table is, the more recent are the visitors that it drops', () => {
  const until = [749, 750, 800, 850].map((used) => dropVisitorsUntil({ size: 1_000, used }, undefined, NOW));
  assert.deepEqual(until, [undefined, NOW - 300_000, NOW - 60_000, NOW]);
});

test('a table that stays crowded is scanned again when it has grown, and after a while even if it cannot grow', () => {
  const after = (left: number, used: number, ms: number): number | undefined =>
    dropVisitorsUntil({ size: 1_000, used }, { at: NOW - ms, left }, NOW);
  assert.equal(after(900, 910, 1_000), undefined);
  assert.equal(after(900, 920, 1_000), NOW);
  assert.equal(after(1_000, 1_000, 1_000), undefined);
  assert.equal(after(1_000, 1_000, 30_000), NOW);
});
