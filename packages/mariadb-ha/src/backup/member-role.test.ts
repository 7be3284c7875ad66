import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_COMPARISON, type ComparisonRecord } from '../verify/comparison-record.ts';
import { isMembershipStable } from './member-role.ts';

const SYNCED = { role: 'replica', galera: { runs: true, isPart: true, isSynced: true } } as const;
const REPAIRING = { comparison: { ...NO_COMPARISON, repair: { id: '1', server: 'db-2', life: 'a' } } };
const differing = (isToRepair: boolean) => ({
  comparison: { ...NO_COMPARISON, differences: [{ server: 'db-2', isToRepair }] } as ComparisonRecord,
});

test('a base backup waits for a Galera member that joins, stops or is being repaired', () => {
  const joining = { ...SYNCED, galera: { ...SYNCED.galera, isSynced: false } };
  assert.equal(isMembershipStable([SYNCED, joining], undefined), false);
  assert.equal(isMembershipStable([SYNCED, { ...SYNCED, isStopping: true }], undefined), false);
  assert.equal(isMembershipStable([SYNCED, SYNCED], REPAIRING), false);
  assert.equal(isMembershipStable([SYNCED, SYNCED], differing(true)), false);
});

test('it does not wait for a lost member, a difference that nobody repairs, or replication', () => {
  assert.equal(isMembershipStable([SYNCED, undefined], undefined), true);
  assert.equal(isMembershipStable([SYNCED, SYNCED], differing(false)), true);
  assert.equal(isMembershipStable([{ role: 'replica', isStopping: true }], REPAIRING), true);
});
