import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseSnapshots } from './plan-volumes.ts';

const taken = (startedAt: number, time: number): Parameters<typeof chooseSnapshots>[0][number] => ({
  volume: 'v',
  startedAt,
  time,
});
const SNAPSHOTS = [
  taken(10, 12),
  taken(20, 22),
  taken(30, 32),
  { ...taken(40, 40), restored: true as const },
  taken(50, 52),
];
const at = (time: number): unknown[] => {
  const { earlier, later, lacksSince } = chooseSnapshots(SNAPSHOTS, time) ?? {};
  return [earlier, later, lacksSince];
};

test('a time takes the last snapshot before it, and later ones up to the first that began after it', () => {
  assert.deepEqual(at(15), [12, [22], undefined]);
  assert.deepEqual(at(21), [12, [22, 32], undefined]);
  assert.deepEqual(at(5), [undefined, [12], undefined]);
});

test('without a later snapshot, the plan says since when files may be missing', () => {
  assert.deepEqual(at(60), [52, [], 50]);
});

test('snapshots from both sides of a restore are never combined', () => {
  assert.deepEqual(at(35), [32, [], 30]);
  assert.deepEqual(at(45), [40, [52], undefined]);
  assert.equal(chooseSnapshots(SNAPSHOTS.slice(3), 35), undefined);
});

test('a snapshot covers the time for which its volume was seen to be at rest', () => {
  const rested = [taken(10, 12), { ...taken(90, 92), previous: { snapshot: 12, until: 80 } }];
  assert.deepEqual(chooseSnapshots(rested, 70)?.later, []);
  assert.deepEqual(chooseSnapshots(rested, 85)?.later, [92]);
  const lacksSince = (snapshot: number, time: number): unknown =>
    chooseSnapshots(rested, time, { snapshot, until: 500 })?.lacksSince;
  // The last case has lost the snapshot that the check is about.
  assert.deepEqual([lacksSince(92, 400), lacksSince(92, 510), lacksSince(300, 400)], [undefined, 500, 90]);
});

test('while a large file is being stored, only the first later snapshots and the one that has it are combined', () => {
  const waiting = [12, 22, 32, 42, 52, 62].map((time) => taken(10, time));
  assert.deepEqual(chooseSnapshots([...waiting, taken(70, 72)], 15)?.later, [22, 32, 42, 72]);
});
