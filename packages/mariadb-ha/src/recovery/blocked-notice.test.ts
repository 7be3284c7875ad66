import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseKeeper } from '../cluster/lease-keeper.ts';
import { NO_LEASE, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import { BlockedNotice } from './blocked-notice.ts';
import { chosenByOperator } from './first-start.ts';

/** Returns the lease after a member has published its notice, with this change made during its election. */
async function raisedAfter(change: LeaseChange): Promise<DatabaseLease> {
  let stored = NO_LEASE;
  let now = 0;
  const stop = new AbortController();
  const keeper = new LeaseKeeper({
    self: 'db-1',
    clock: () => now,
    baseTimeout: 1_000,
    generation: { topology: 'replication', restore: 0 },
    store: {
      read: async () => stored,
      untilChanged: async () => stop.abort(),
      change: async (_, fields) => {
        stored = { ...stored, ...fields, version: stored.version + 1 };
        return { isDone: true, lease: stored };
      },
    },
  });
  await keeper.follow(stop.signal);
  const notice = new BlockedNotice(keeper, () => now);
  const raise = () => notice.raise({ kind: 'ask', why: 'all are empty' }, [], NO_LEASE);
  await raise();
  await keeper.change(change, NO_LEASE);
  now = 60_000;
  await raise();
  assert.match(stored.blocked ?? '', /all are empty/);
  return stored;
}

test("the operator's answer to another member's notice survives a slow election", async () => {
  assert.equal(chosenByOperator(await raisedAfter({ blocked: 'from db-2', wanted: 'db-0' })), 'db-0');
});

test("a switchover that was requested before any notice is not the operator's answer", async () => {
  assert.equal(chosenByOperator(await raisedAfter({ wanted: 'db-0' })), undefined);
});
