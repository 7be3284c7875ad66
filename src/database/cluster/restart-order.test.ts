import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from './lease.ts';
import { nextToRestart } from './restart-order.ts';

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
