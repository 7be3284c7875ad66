import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decide,
  heldLease,
  LEASE_TIMES,
  releasedLease,
  seen,
  type CoordinationLease,
  type LeaseClaim,
} from './lease.ts';

const claim: LeaseClaim = { namespace: 'holdfast', name: 'controller', identity: 'me', times: LEASE_TIMES };

function leaseOf(holder: string, version = '1'): CoordinationLease {
  const held = heldLease(undefined, { ...claim, identity: holder }, 0);
  return { ...held, metadata: { ...held.metadata, resourceVersion: version } };
}

test('a lease that does not exist is created', () => {
  assert.deepEqual(decide({ lease: undefined, since: 0 }, claim, 0), { do: 'create' });
});

test('our own lease is renewed, however old it is', () => {
  assert.deepEqual(decide({ lease: leaseOf('me'), since: 0 }, claim, 1_000_000), { do: 'renew' });
});

test('another holder’s lease is left alone until it has been seen unchanged for its whole duration', () => {
  const lease = leaseOf('other');
  assert.deepEqual(decide({ lease, since: 1_000 }, claim, 15_999), { do: 'wait', holder: 'other' });
  assert.deepEqual(decide({ lease, since: 1_000 }, claim, 16_000), { do: 'take' });
});

test('a released lease is taken immediately', () => {
  const lease = releasedLease(leaseOf('other'), 0);
  assert.deepEqual(decide({ lease, since: 0 }, claim, 0), { do: 'take' });
});

test('an observed renewal restarts the wait, whatever times the lease contains', () => {
  const first = seen(undefined, leaseOf('other', '1'), 0);
  const same = seen(first, leaseOf('other', '1'), 9_000);
  assert.equal(same.since, 0);
  const renewed = seen(same, leaseOf('other', '2'), 14_000);
  assert.equal(renewed.since, 14_000);
  assert.equal(decide(renewed, claim, 16_000).do, 'wait');
});

test('a lease that was deleted and recreated counts as new', () => {
  const gone = seen(seen(undefined, leaseOf('other'), 0), undefined, 5_000);
  assert.equal(seen(gone, leaseOf('other'), 6_000).since, 6_000);
});

test('taking a lease counts as a leader transition, and renewing it does not', () => {
  const taken = heldLease(leaseOf('other'), claim, Date.UTC(2026, 0, 2));
  assert.equal(taken.spec?.leaseTransitions, 1);
  assert.equal(taken.spec?.acquireTime, '2026-01-02T00:00:00.000000Z');
  const renewed = heldLease(taken, claim, Date.UTC(2026, 0, 3));
  assert.equal(renewed.spec?.leaseTransitions, 1);
  assert.equal(renewed.spec?.acquireTime, '2026-01-02T00:00:00.000000Z');
  assert.equal(renewed.spec?.renewTime, '2026-01-03T00:00:00.000000Z');
});

test('a lease is written with the observed version as its precondition', () => {
  assert.equal(heldLease(leaseOf('other', '7'), claim, 0).metadata.resourceVersion, '7');
});

test('a holder on a silent node is replaced once it has missed a renewal', () => {
  const nodes = (own: string, ...silent: string[]) => ({ own, silent: new Set(silent) });
  const lease = heldLease(undefined, { ...claim, identity: 'other', nodes: nodes('a') }, 0);
  const decided = (now: number, silent: string, seenLease = lease) =>
    decide({ lease: seenLease, since: 0 }, { ...claim, nodes: nodes('b', silent) }, now).do;
  assert.deepEqual([decided(1_999, 'a'), decided(2_000, 'a'), decided(2_000, 'c')], ['wait', 'take', 'wait']);
  const ofPreviousRelease = heldLease(lease, { ...claim, identity: 'third' }, 0);
  assert.equal(decided(2_000, 'a', ofPreviousRelease), 'wait');
});
