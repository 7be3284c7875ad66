import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ArchiveClock } from './archive-clock.ts';
import { archiveTimes, clockTime, MAX_JUMPS, type Jump } from './clock-jumps.ts';

const HOUR = 3_600_000;
const DAY = 86_400_000;

test('a jump that is reverted within an hour changes no time', () => {
  for (const skew of [2 * HOUR, -2 * HOUR]) {
    const jumps: Jump[] = [
      [DAY, skew],
      [DAY + 5_000, 0],
    ];
    for (const time of [DAY + 1_000, DAY + 1_000 + skew]) {
      assert.deepEqual(archiveTimes(jumps, time), [time]);
      assert.equal(clockTime(jumps, time), time);
    }
  }
});

test('a permanent jump skips or repeats times, and the others keep their meaning', () => {
  const timesAround = (skew: number): number[][] =>
    [-2, -0.5, 0.5, 2].map((hours) => archiveTimes([[0, skew]], hours * HOUR).map((time) => time / HOUR));
  assert.deepEqual(timesAround(HOUR), [[-2], [-0.5], [], [1]]);
  assert.deepEqual(timesAround(-HOUR), [[-2], [-0.5, 0.5], [1.5], [3]]);
});

test('a short return to a wrong setting does not make the corrected one wrong', () => {
  const jumps: Jump[] = [
    [0, DAY],
    [HOUR / 2, 0],
    [HOUR / 2 + 5_000, DAY],
  ];
  assert.deepEqual(archiveTimes(jumps, DAY + 1_000), [1_000]);
});

test('a time before the oldest jump that is still listed is not guessed', () => {
  const jumps = Array.from({ length: MAX_JUMPS }, (_, index): Jump => [(index + 1) * DAY, index * 1_000]);
  assert.deepEqual([archiveTimes(jumps, HOUR), archiveTimes(jumps, DAY + HOUR)], [[], [DAY + HOUR]]);
});

test('an archive whose last entry is in the future continues from there, and shows the time of day', () => {
  let steady = 0;
  const clock = new ArchiveClock({ wall: () => DAY + steady, steady: () => steady, boot: () => 'boot' });
  clock.continueAfter({ time: DAY + 2 * HOUR });
  const start = clock.now();
  steady += 40_000;
  assert.deepEqual(
    [start, clock.now() - start, clock.shown(clock.now())],
    [DAY + 2 * HOUR, 40_000, DAY + 40_000],
  );
});
