import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import type { Archive } from './archive.ts';
import { entriesOf } from './read-log.ts';

/** Reads entries from an archive whose open requests are all answered at once, and returns how many each round trip had. */
async function roundTrips(count: number, bytes: number, concurrency?: number): Promise<number[]> {
  const waiting: (() => void)[] = [];
  const trips: number[] = [];
  const open = async (number: number): Promise<object> => {
    if (waiting.length === 0)
      void tick().then(() => trips.push(waiting.splice(0).map((answer) => answer()).length));
    await new Promise<void>((resolve) => waiting.push(resolve));
    return { entry: { number, log: { bytes } }, log: [] };
  };
  const archive = { store: { concurrency }, open } as unknown as Archive;
  for await (const _ of entriesOf(archive, [1, count], new AbortController().signal));
  return trips;
}

test('a long read of a bucket has many requests open, and a short one has few', async () => {
  const tenth = await roundTrips(21_600, 2_000, 128);
  assert.ok(10 * tenth.length * 50 <= 120_000, `${tenth.length} round trips`);
  assert.ok(Math.max(...tenth.slice(0, 3)) <= 12);
  assert.ok(Math.max(...(await roundTrips(2_000, 500_000, 128))) <= 17, 'large entries take memory');
  assert.equal(Math.max(...(await roundTrips(2_000, 2_000))), 8, 'a folder');
});
