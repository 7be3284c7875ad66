import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Followed } from './log-follower.ts';
import { dueAfter } from './next-entry.ts';
import { describeRequests, perMonth } from './request-rate.ts';

test('the requests of a month follow from those so far, and from backup.interval', () => {
  assert.deepEqual(
    [perMonth(60, 3_600_000), perMonth(60, 1_000), perMonth(undefined, 3_600_000)],
    [43_200, undefined, undefined],
  );
  assert.match(describeRequests(undefined), /^6,500,000 a month under steady writes/);
  assert.match(describeRequests(43_200, 5_000), /^43,000 a month at the rate so far, and 520,000 under/);
});

test('backup.interval delays ordinary writes, but neither a full entry nor one that needs a base backup', () => {
  const after = (batch: object): number =>
    dueAfter([{ kind: 'batch', size: 100, ...batch } as Followed], 5_000);
  assert.deepEqual(
    [{}, { size: 2 ** 22 }, { dependent: 'orders' }, { kind: 'segment' }].map(after),
    [5_000, 400, 400, 400],
  );
});
