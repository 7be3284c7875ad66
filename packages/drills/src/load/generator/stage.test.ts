/** A stage by a clock that moves only while the load sleeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { merged, newHistogram, percentile, record } from '../latencies.ts';
import type { StagePart } from '../messages.ts';
import { Stage } from './stage.ts';

interface Played {
  /** Requests a second, at even distances. */
  readonly rate: number;
  readonly within: number;
  /** How much longer than it should the first sleep takes; ms. */
  readonly standsStill?: number;
  readonly isAnswered?: boolean;
}

/** What staying awake for one turn takes; ms. */
const TURN = 0.05;

async function played({ rate, within, standsStill = 0, isAnswered = true }: Played) {
  const sleeps: number[] = [];
  let now = 0;
  const givenUp = Promise.withResolvers<undefined>();
  const sleep = async (ms: number): Promise<void> => {
    now += Math.max(TURN, ms) + (sleeps.length === 0 ? standsStill : 0);
    sleeps.push(ms);
    if (now >= 100) givenUp.resolve(undefined);
    await Promise.resolve();
  };
  const clocks: number[] = [];
  const part: StagePart = await new Stage({
    users: 1,
    settle: 0,
    measure: 100,
    rate,
    within,
    clock: { now: () => now, sleep: (ms) => Promise.resolve().then(() => sleep(ms)) },
    random: () => 1 - 1 / Math.E,
    send: () => {
      clocks.push(now);
      return isAnswered ? Promise.resolve(undefined) : givenUp.promise;
    },
    abandon: () => undefined,
  }).run();
  return { part, sleeps, sent: clocks.length, longest: percentile(merged([part.latencies]), 100) };
}

test('the load sleeps between requests, however many are due', async () => {
  const few = await played({ rate: 95, within: 200 });
  assert.deepEqual([few.sent, few.sleeps.length], [9, 10]);
  const many = await played({ rate: 4_995, within: 200 });
  assert.deepEqual([many.sleeps.length, Math.min(...many.sleeps)], [100, 1]);
  assert.ok(many.sent > 490, `${many.sent} were sent`);
});

test('for a target of a few ms it stays awake, and is not a ms late', async () => {
  const { part, sleeps } = await played({ rate: 4_995, within: 5 });
  assert.deepEqual(new Set(sleeps), new Set([0]));
  assert.ok(percentile(merged([part.delays]), 100) <= 2 * TURN);
});

test('a stage measures one request, however few the users are', async () => {
  const { part } = await played({ rate: 0.1, within: 200 });
  assert.deepEqual([part.due, part.right], [1, 1]);
  assert.equal((await played({ rate: 0, within: 200 })).sent, 0);
});

test('requests become due while no response arrives', async () => {
  assert.equal((await played({ rate: 95, within: 200, isAnswered: false })).sent, 9);
});

test('latency counts from when a request was due, also when the load itself stalled', async () => {
  const { sent, longest } = await played({ rate: 95, within: 200, standsStill: 50 });
  assert.deepEqual([sent, Math.round(longest)], [9, 50]);
});

test('a fractional percentile sees the slow responses that a whole one misses', () => {
  const latencies = newHistogram();
  for (let answer = 0; answer < 1_000; answer += 1) record(latencies, answer < 5 ? 500 : 1);
  assert.deepEqual(
    [99, 99.9].map((share) => Math.round(percentile(latencies, share))),
    [1, 500],
  );
});
