import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { sampleEntries } from '../../test/sample-log.ts';
import { Followers } from './followers.ts';

test('followers at one entry share a read, and thousands at different ones use two connections', async () => {
  const counts = { reads: 0, running: 0, most: 0 };
  const followers = new Followers({
    heads: () => Promise.resolve([]),
    async page(log) {
      counts.reads += 1;
      counts.most = Math.max(counts.most, (counts.running += 1));
      await tick();
      counts.running -= 1;
      return sampleEntries([log]);
    },
  });
  const logs = Array.from({ length: 6_000 }, (_, index) => `log-${index % 2_000}`);
  const pages = await Promise.all(logs.map((log) => followers.page(log, 1)));
  assert.deepEqual(
    pages.map(([entry]) => entry?.payload),
    logs,
  );
  assert.deepEqual([counts.reads, counts.most], [2_000, 2]);
});

test('a follower is woken by its own entry only', async () => {
  const followers = new Followers({ heads: () => Promise.resolve([]), page: () => assert.fail() });
  const end = new AbortController();
  const waits = [
    followers.until('a', 2, 600_000, end.signal),
    followers.until('a', 3, 600_000, end.signal),
    followers.until('b', 1, 600_000, end.signal),
  ];
  followers.noteSize('a', 2);
  assert.equal(await waits[0], true);
  end.abort();
  assert.deepEqual(await Promise.all(waits), [true, false, false]);
});
