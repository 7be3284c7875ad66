import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { inLanes } from './lanes.ts';

test('work beyond the minimum starts only when there is capacity, and never exceeds the maximum', async () => {
  const ends: (() => void)[] = [];
  let room = Promise.withResolvers<void>();
  const untilRoom = (): Promise<void> => (room = Promise.withResolvers()).promise;
  const run = (): Promise<void> => new Promise((resolve) => void ends.push(resolve));
  const all = inLanes([1, 2, 3, 4, 5], { least: 2, most: 3, untilRoom }, run, () => undefined);
  const begunAfter = async (event: (() => void) | undefined): Promise<number> => {
    event?.();
    await settle();
    return ends.length;
  };
  assert.equal(await begunAfter(undefined), 2);
  assert.equal(await begunAfter(room.resolve), 3);
  assert.equal(await begunAfter(ends[0]), 3, 'the least are still under way');
  assert.equal(await begunAfter(room.resolve), 4);
  assert.equal(await begunAfter(room.resolve), 4, 'the most are under way');
  assert.equal(await begunAfter(ends[1]), 5);
  for (const end of ends) end();
  await all;
});

test('nothing begins after a rejection', async () => {
  const begun: number[] = [];
  const run = (work: number): Promise<void> => {
    begun.push(work);
    return Promise.reject(new Error('broken'));
  };
  await assert.rejects(
    inLanes([1, 2, 3], { least: 2 }, run, () => undefined),
    /broken/,
  );
  assert.deepEqual(begun, [1, 2]);
});
