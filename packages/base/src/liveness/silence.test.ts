import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  judgeSilence,
  longerSilence,
  NO_SILENCE,
  SILENCE_LIMITS,
  type Sample,
  type Verdict,
} from './silence.ts';

/** A thread's state, and how many ms it runs and waits for a CPU between two samples. */
type Behaviour = readonly [state: string, ran: number, waited: number];

/** The first behaviour is that of the main thread. */
function after(samples: number, threads: readonly Behaviour[], interval = 1_000): Verdict | undefined {
  const sample = (count: number): Sample => ({
    at: count * interval,
    threads: threads.map(([state, ran, waited], id) => ({
      id,
      isMain: id === 0,
      state,
      ran: count * ran,
      waited: count * waited,
    })),
  });
  let silence = NO_SILENCE;
  for (let count = 0; count < samples; count += 1)
    silence = longerSilence(silence, sample(count), sample(count + 1), SILENCE_LIMITS);
  return judgeSilence(silence, SILENCE_LIMITS);
}

test('a process that is stopped, deadlocked or in an endless loop is reported first, and hangs later', () => {
  const cases: readonly [Behaviour, string, number][] = [
    [['T', 0, 0], 'is stopped by a signal', 20],
    [['S', 0, 0], 'does no work', 20],
    [['R', 1_000, 0], 'computes without a pause', 30],
  ];
  for (const [behaviour, cause, limit] of cases) {
    assert.equal(after(4, [behaviour]), undefined);
    assert.deepEqual(after(limit - 1, [behaviour]), { hangs: false, cause });
    assert.deepEqual(after(limit, [behaviour]), { hangs: true, cause });
  }
});

test('an endless loop on an overloaded host hangs once it has had the same CPU time', () => {
  assert.equal(after(599, [['R', 50, 950]])?.hangs, false);
  assert.equal(after(600, [['R', 50, 950]])?.hangs, true);
});

test('a process that waits for a CPU, a disk or its own busy threads is reported, but never hangs', () => {
  const cases: readonly [readonly Behaviour[], string][] = [
    // The kernel counts a wait only when it ends.
    [[['R', 0, 0]], 'is busy or waits for a CPU'],
    [[['S', 0, 1_000]], 'is busy or waits for a CPU'],
    [
      [
        ['S', 0, 0],
        ['R', 1_000, 0],
      ],
      'is busy or waits for a CPU',
    ],
    [[['D', 0, 0]], 'waits for a disk'],
    [
      [
        ['S', 0, 0],
        ['D', 0, 0],
      ],
      'waits for a disk',
    ],
  ];
  for (const [threads, cause] of cases) {
    assert.equal(after(29, threads), undefined);
    assert.deepEqual(after(10_000, threads), { hangs: false, cause });
  }
});

test('a pause of the whole machine does not count against a process', () => {
  assert.equal(after(2, [['S', 0, 0]], 3_600_000), undefined);
});
