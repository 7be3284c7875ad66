import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { WRITE_LIMITS, WriteQueue } from './write-queue.ts';

const { atOnce, counted } = WRITE_LIMITS;

/** Lets three times as many writers enter as may run. */
function burst(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const queue = new WriteQueue(() => Date.now());
  const writers = Array.from({ length: 3 * atOnce }, (_, n) => ({ n }));
  const started: object[] = [];
  for (const writer of writers) if (queue.enter(writer, () => started.push(writer))) started.push(writer);
  return { queue, writers, started };
}

test('a write that ends gives its turn to the one that has waited longest', (t) => {
  const { queue, writers, started } = burst(t);
  assert.deepEqual(started, writers.slice(0, atOnce));
  queue.leave(writers[5] ?? {});
  assert.deepEqual(started, writers.slice(0, atOnce + 1));
  assert.equal(queue.enter(writers[atOnce] ?? {}, assert.fail), true);
});

test('writes that never end hold the others up only for a limited time', (t) => {
  const { writers, started } = burst(t);
  t.mock.timers.tick(counted - 1);
  assert.equal(started.length, atOnce);
  t.mock.timers.tick(1);
  assert.equal(started.length, 2 * atOnce);
  t.mock.timers.tick(counted);
  assert.deepEqual(started, writers);
});

test('a writer that has left gets no turn', (t) => {
  const { queue, writers, started } = burst(t);
  queue.leave(writers[atOnce] ?? {});
  queue.leave(writers[0] ?? {});
  assert.equal(started.at(-1), writers[atOnce + 1]);
});
