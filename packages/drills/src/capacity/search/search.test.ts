/** The search with systems that are computed: how it finds their knee, whatever disturbs it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '@holdfast/base';
import type { Trial } from './likely-capacity.ts';
import { nextTrial, type Capacity, type SearchOptions } from './search.ts';

const OPTIONS: SearchOptions = { first: 50, most: 1_000_000, trials: 16, mostTrials: 32 };
const WITHIN = 200;

interface System {
  /** Users at which the last of its resources is used up. */
  readonly capacity: number;
  /** By how much one measurement of the latency differs from the next. */
  readonly noise: number;
  /** How often somebody else takes the machine for a moment. */
  readonly disturbed: number;
}

/** 99 % of the answers of a queue with one server, with a service time of 5 ms on average: -ln(0.01) x mean. */
function latencyOf({ capacity, noise, disturbed }: System, users: number, random: () => number): number {
  const load = users / capacity;
  if (load >= 1 || random() < disturbed) return Infinity;
  const gauss = Math.sqrt(-2 * Math.log(1 - random())) * Math.cos(2 * Math.PI * random());
  return ((4.6 * 5) / (1 - load)) * Math.exp(noise * gauss);
}

/** Users at which that latency is the target's. */
function kneeOf({ capacity }: System): number {
  return capacity * (1 - (4.6 * 5) / WITHIN);
}

function measure(system: System, seed: number, options = OPTIONS): { capacity: Capacity; trials: Trial[] } {
  const random = seededRandom(seed);
  const trials: Trial[] = [];
  for (;;) {
    const next = nextTrial(trials, options);
    if (next.kind === 'done') return { capacity: next.capacity, trials };
    trials.push({ users: next.users, isMet: latencyOf(system, next.users, random) <= WITHIN });
  }
}

test('the knee of a quiet system is found to a few percent, of any size', () => {
  for (const capacity of [3, 40, 700, 5_000, 123_456]) {
    const system = { capacity, noise: 0, disturbed: 0 };
    const { users, low, high } = measure(system, 1).capacity;
    assert.ok(low <= users && users <= high);
    assert.ok(
      Math.abs(users - kneeOf(system)) <= Math.max(1, 0.06 * kneeOf(system)),
      `${users} of ${capacity}`,
    );
  }
});

test('on a noisy machine two runs agree within 15 %, mostly', () => {
  const system = { capacity: 5_000, noise: 0.3, disturbed: 0.1 };
  const found = Array.from({ length: 30 }, (_, seed) => measure(system, seed).capacity);
  const near = found.filter(({ users }) => Math.abs(users / kneeOf(system) - 1) < 0.15);
  assert.ok(near.length > 0.95 * found.length, `${near.length} of ${found.length}`);
  const pairs = found
    .slice(1)
    .filter(({ users }, at) => Math.abs(users / (found[at]?.users ?? 0) - 1) < 0.15);
  assert.ok(pairs.length > 0.85 * found.length, `${pairs.length} pairs`);
});

test('it takes a bounded number of trials', () => {
  for (let seed = 0; seed < 10; seed += 1) {
    const { trials } = measure({ capacity: 5_000, noise: 0.3, disturbed: 0.1 }, seed);
    assert.ok(trials.length <= 56, `${trials.length}`);
  }
});

test('when all users are served, the result is a lower bound', () => {
  const { capacity } = measure({ capacity: 9_000, noise: 0, disturbed: 0 }, 1, { ...OPTIONS, most: 5_000 });
  assert.deepEqual(capacity, { users: 5_000, low: 5_000, high: 5_000, isAtLeast: true });
});

test('a system that serves nobody in time is said to serve nobody', () => {
  const { capacity, trials } = measure({ capacity: 0, noise: 0, disturbed: 0 }, 1);
  assert.equal(capacity.users, 0);
  assert.ok(trials.length <= 14);
});

test('one lucky trial of all users does not prove that they are served', () => {
  const after = (...outcomes: boolean[]): unknown => {
    const trials = [{ users: 50, isMet: true }, ...outcomes.map((isMet) => ({ users: 100, isMet }))];
    const next = nextTrial(trials, { ...OPTIONS, most: 100 });
    return next.kind === 'try' ? next.phase : next.capacity.isAtLeast;
  };
  assert.equal(after(false, false, true), 'raise');
  assert.equal(after(false, false, true, false), 'search');
  assert.equal(after(false, true, true), true);
});
