import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exposition } from '@holdfast/base/metrics';
import { proxyMetrics, type ProxyCounts } from '@holdfast/sql-proxy';
import { movedIn } from './upgrade-facts.ts';

test("the number of moved connections is read from a proxy's metrics, and is unknown without them", async () => {
  for (const moved of [0, 12]) {
    const events = { rolled_back: 7, moved } as ProxyCounts['events'];
    assert.equal(movedIn(await exposition(proxyMetrics({ connections: 3, waiting: 1, events }))), moved);
  }
  assert.equal(movedIn(''), undefined);
});
