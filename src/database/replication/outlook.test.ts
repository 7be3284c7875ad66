import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type Lease } from './lease.ts';
import { outlook } from './outlook.ts';

const lease: Lease = { ...NO_LEASE, primary: 'a', state: 'active', epoch: 3 };

test('only with a standby is somebody there to take over', () => {
  assert.deepEqual(outlook('replication', { ...lease, standby: { id: 'b', life: 'x' } }), {
    sentence: 'If a failed now, b would take over: it has every write that was acknowledged.',
    isSafe: true,
  });
  for (const other of [lease, { ...lease, state: 'promoting' as const }, NO_LEASE, undefined])
    assert.equal(outlook('replication', other).isSafe, false);
});

test('without a standby it is said whether writes wait or are made alone', () => {
  assert.match(outlook('replication', lease).sentence, /each write waits until a replica has it/);
  assert.match(outlook('replication', { ...lease, alone: true }).sentence, /made at a alone/);
  assert.doesNotMatch(outlook('galera', lease).sentence, /each write waits/);
});
