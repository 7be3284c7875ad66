import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstPace, nextPace, pauseAfter, slower } from './chunk-pace.ts';

test('chunks grow while they are short, up to what the file allows', () => {
  let pace = firstPace(1_000);
  const rows = [pace.rows];
  for (let chunk = 0; chunk < 5; chunk += 1) {
    pace = nextPace(pace, 10, 1_000);
    rows.push(pace.rows);
  }
  assert.deepEqual(rows, [100, 200, 400, 800, 1_000, 1_000]);
  assert.deepEqual(firstPace(7), { rows: 7 });
});

/** Returns the chunk sizes when each chunk takes `fixed` ms plus `each` ms per row. */
function settled(fixed: number, each: number, chunks = 60): number[] {
  let pace = firstPace(1_000);
  const rows: number[] = [];
  for (let chunk = 0; chunk < chunks; chunk += 1) {
    pace = nextPace(pace, fixed + each * pace.rows, 1_000);
    rows.push(pace.rows);
  }
  return rows.slice(-10);
}

test('chunks do not shrink just because every transaction is slow', () => {
  assert.deepEqual(new Set(settled(100, 0)), new Set([1_000]));
  assert.ok(Math.min(...settled(60, 0.1)) >= 100);
});

test('slow rows make chunks small, but never smaller than one row', () => {
  for (const [fixed, each] of [
    [0, 10],
    [60, 10],
    [5, 300],
  ] as const)
    assert.ok(Math.max(...settled(fixed, each)) <= Math.max(1, 40 / each), `${fixed} + ${each} a row`);
});

test('a chunk that was long or blocked makes the next one smaller, down to one row', () => {
  assert.equal(nextPace({ rows: 800 }, 41, 1_000).rows, 400);
  assert.deepEqual(nextPace({ rows: 800 }, 30, 1_000), { rows: 800 });
  assert.deepEqual(slower({ rows: 3 }), { rows: 1 });
  assert.deepEqual(slower({ rows: 1 }), { rows: 1 });
});

test('the migrator pauses for as long as a chunk took, up to a limit', () => {
  assert.equal(pauseAfter(20.4), 20);
  assert.equal(pauseAfter(60_000), 2_000);
});

test('the pause grows with the number of other running statements', () => {
  assert.equal(pauseAfter(20, 0.5), 30);
  assert.equal(pauseAfter(20, 10), 220);
  assert.equal(pauseAfter(20, 500), 2_000);
});
