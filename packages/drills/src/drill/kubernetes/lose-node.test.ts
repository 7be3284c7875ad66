import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
import { NO_LEASE } from '@holdfast/mariadb-ha/cluster';
import { untilQuickFailover } from './lose-node.ts';

/** Returns how many of these successive failover timeouts are read. */
async function reads(topology: string, base: number, ...timeouts: number[]): Promise<number> {
  let count = 0;
  await untilQuickFailover({
    status: { database: { topology } } as Status,
    lease: async () => ({
      ...NO_LEASE,
      timeouts: { base, current: timeouts[count++] ?? assert.fail(), failovers: 0 },
    }),
    interrupted: new AbortController().signal,
  });
  return count;
}

test('the loss of a node waits for a failover timeout that has grown, but not for a long one in the file', async () => {
  assert.equal(await reads('replication', 2_000, 8_000, 4_000, 2_000), 2);
  assert.equal(await reads('galera', 20_000, 20_000), 1);
  assert.equal(await reads('single', 2_000), 0);
});
