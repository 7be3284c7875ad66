import assert from 'node:assert/strict';
import { test } from 'node:test';
import { restAfter } from './large-files.ts';
import { dueAt, dueScan } from './pace.ts';
import { expiredSnapshots } from './snapshot-retention.ts';

const AT_REST = { triedAt: 0, wasEarly: false, hasChanges: false, isDormant: false };
const HOUR = 3_600_000;
const DAY = 86_400_000;

test('however many files there are, a scan comes within 25 s, and never within 10 s', () => {
  const firstDue = (names: number): unknown =>
    [9_000, 10_000, 24_000, 25_000].find((now) => dueScan(AT_REST, names, now) !== undefined);
  assert.deepEqual([0, 100_000, 1e7].map(firstDue), [10_000, 25_000, 25_000]);
});

test('a large file that is stored brings one scan forward, but not two in a row', () => {
  const due = (wasEarly: boolean): unknown => dueScan({ ...AT_REST, hasChanges: true, wasEarly }, 0, 1);
  assert.deepEqual([due(false), due(true)], ['early', undefined]);
});

test('files are behind a minute after the last scan, or an hour after a large one was last complete', () => {
  const at = (scannedAt?: number, until?: number): number => dueAt({ followedSince: 0, scannedAt, until });
  assert.deepEqual(
    [at(), at(undefined, -DAY), at(5, 5), at(2 * HOUR, 5)],
    [Infinity, 120_000, 60_005, HOUR + 5],
  );
});

test('a large file rests longer the more of it was replaced, and for 15 minutes at most', () => {
  const chunks = (count: number, name: string): string[] =>
    Array.from({ length: count }, (_, at) => name + at);
  assert.equal(restAfter(100, chunks(25, 'a'), chunks(500, 'a')), 400);
  assert.equal(restAfter(100, chunks(25, 'a'), chunks(25, 'b')), 204_800);
  assert.equal(restAfter(HOUR, [], []), 900_000);
});

test('a week of changes leaves every snapshot of six hours, one for each quarter of an hour, and those that were asked for', () => {
  const now = 7 * DAY;
  const all = Array.from({ length: now / 10_000 }, (_, index) => ({
    volume: 'v',
    time: index * 10_000,
    continuous: index !== 5 && index !== 11,
    ...(index === 11 ? { restored: true as const } : {}),
  }));
  const expired = new Set(expiredSnapshots(all, { start: -1, now, volumes: [] }));
  const kept = all.filter((one) => !expired.has(one)).map(({ time }) => time / 10_000);
  assert.deepEqual(kept.slice(0, 5), [5, 10, 11, 89, 179]);
  assert.equal(kept.length, 3 + (7 * 24 - 6) * 4 + 6 * 360);
});
