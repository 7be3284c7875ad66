import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from './lease.ts';
import { nextToRestart, type RestartCandidate } from './restart-order.ts';

test('an outdated Galera primary restarts once it has lost quorum, although the lease names a standby', () => {
  const members = [
    { id: 'a', isReady: false, isOutdated: true },
    { id: 'b', isReady: false, isOutdated: false },
  ];
  const next = (fields: Partial<DatabaseLease>): string | undefined =>
    nextToRestart(members, { ...NO_LEASE, primary: 'a', standby: { id: 'b', life: 'b1' }, ...fields });
  assert.equal(next({ topology: 'galera', state: 'released' }), 'a');
  assert.equal(next({ topology: 'galera', state: 'active' }), undefined);
  assert.equal(next({ topology: 'replication', state: 'released' }), undefined);
});

test("a migration command holds back the primary's restart, but not a replica's", () => {
  const lease: DatabaseLease = {
    ...NO_LEASE,
    primary: 'a',
    state: 'active',
    standby: { id: 'b', life: 'b1' },
    migrating: true,
  };
  const outdated = (...ids: string[]): RestartCandidate[] =>
    ['a', 'b'].map((id) => ({ id, isReady: true, isOutdated: ids.includes(id) }));
  assert.equal(nextToRestart(outdated('a', 'b'), lease), 'b');
  assert.equal(nextToRestart(outdated('a'), lease), undefined);
  assert.equal(nextToRestart(outdated('a'), { ...lease, migrating: false }), 'a');
});
