import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedPoll } from './shared-poll.ts';

test('pages share a read, and a slow source gets a longer interval', async () => {
  let now = 0;
  let reads = 0;
  let cost = 0;
  const read = async (): Promise<number> => {
    now += cost;
    return ++reads;
  };
  const poll = new SharedPoll(read, 900, () => now);
  const after = (ms: number): Promise<number> => {
    now += ms;
    return poll.get();
  };
  assert.deepEqual(await Promise.all([after(0), after(0)]), [1, 1]);
  assert.equal(await after(899), 1);
  cost = 40;
  assert.deepEqual([await after(1), await after(1_999)], [2, 2]);
  cost = 1_000;
  assert.deepEqual([await after(1), await after(4_999), await after(1)], [3, 3, 4]);
  poll.forget();
  assert.equal(await after(0), 5);
});
