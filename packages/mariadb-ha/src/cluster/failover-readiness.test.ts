import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from './lease.ts';
import { NO_COMPARISON } from '../verify/comparison-record.ts';
import { failoverReadiness } from './failover-readiness.ts';

const lease: DatabaseLease = { ...NO_LEASE, primary: 'a', state: 'active', epoch: 3 };

test('a failover is possible only with a standby', () => {
  assert.deepEqual(failoverReadiness('replication', { ...lease, standby: { id: 'b', life: 'x' } }), {
    sentence:
      'If a failed now, b would take over: it has every write that was acknowledged. A failover would take about 2 s.',
    isSafe: true,
    failoverSeconds: 2,
  });
  for (const other of [lease, { ...lease, state: 'promoting' as const }, NO_LEASE, undefined])
    assert.equal(failoverReadiness('replication', other).isSafe, false);
});

test('a standby that may have other values is named, and one that has them is not safe', () => {
  const readiness = (change: object) =>
    failoverReadiness('replication', {
      ...lease,
      standby: { id: 'b', life: 'x' },
      comparison: { ...NO_COMPARISON, ...change },
    });
  assert.match(readiness({ unverified: ['b'] }).sentence, /unless a schema change has given it other values/);
  assert.doesNotMatch(readiness({ unverified: ['c'] }).sentence, /other values/);
  assert.equal(readiness({ differences: [{ server: 'b' }] }).isSafe, false);
});

test('without a standby it says whether writes wait or go to the primary alone', () => {
  assert.match(failoverReadiness('replication', lease).sentence, /each write waits until a replica has it/);
  assert.match(failoverReadiness('replication', { ...lease, alone: true }).sentence, /stored only on a\b/);
  assert.doesNotMatch(failoverReadiness('galera', lease).sentence, /each write waits/);
});

test('a failover that would be slow is not safe, and grown timeouts are explained', () => {
  const standing = { ...lease, standby: { id: 'b', life: 'x' } };
  const lagging = failoverReadiness('replication', standing, 40);
  assert.deepEqual([lagging.isSafe, lagging.failoverSeconds], [false, 42]);
  assert.match(lagging.sentence, /slow.*42 s.*40 s behind/);
  assert.equal(failoverReadiness('replication', { ...standing, lag: 40 }).isSafe, false);
  const grown = failoverReadiness('replication', {
    ...standing,
    timeouts: { base: 2_000, current: 4_000, failovers: 2 },
  });
  assert.match(grown.sentence, /grown from 2 s to 4 s, because 2 failovers in a row have not helped/);
  const configured = { base: 30_000, current: 30_000, failovers: 0 };
  assert.ok(failoverReadiness('replication', { ...standing, timeouts: configured }).isSafe);
});
