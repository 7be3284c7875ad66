import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failoverReadiness } from '../cluster/failover-readiness.ts';
import { NO_LEASE, parseLease, type DatabaseLease } from '../cluster/lease.ts';
import { nextToRestart } from '../cluster/restart-order.ts';
import {
  comparisonStatus,
  NO_COMPARISON,
  type ComparisonRecord,
  type FoundDifference,
} from './comparison-record.ts';
import { comparisonLines } from './comparison-text.ts';
import { dueReason, takenOver, withDueRun, withRepaired, withRunFinished } from './record-changes.ts';

const MONDAY = Date.UTC(2026, 0, 5);
const DAY = 86_400_000;
const COMPARED: ComparisonRecord = { ...NO_COMPARISON, comparedAt: MONDAY, attemptedAt: MONDAY };
const FOUND: FoundDifference = {
  server: 'b',
  table: 'shop.t',
  kind: 'rows',
  isToRepair: false,
  basis: 'a 1',
};
const DIFFERING: ComparisonRecord = { ...COMPARED, differences: [FOUND] };
const FACTS = { request: null, schedule: undefined, isComplete: true, now: MONDAY + DAY };

const stateOf = (comparison: ComparisonRecord): string | undefined => comparisonStatus({ comparison })?.state;

test('all tables are compared once without a record, and then weekly unless that is turned off', () => {
  assert.equal(dueReason(NO_COMPARISON, { ...FACTS, schedule: 'never' }), 'first');
  assert.equal(withDueRun(NO_COMPARISON, { ...FACTS, isComplete: false }).full, undefined);
  assert.equal(dueReason(COMPARED, FACTS), undefined);
  assert.equal(dueReason(COMPARED, { ...FACTS, now: MONDAY + 7 * DAY }), 'schedule');
  assert.equal(dueReason(COMPARED, { ...FACTS, schedule: '@daily' }), 'schedule');
  assert.equal(dueReason(COMPARED, { schedule: 'never', now: MONDAY + 70 * DAY }), undefined);
});

test('a comparison that left a server out has failed, and is repeated after an hour', () => {
  const run = { ...COMPARED, full: { reason: 'schedule' as const, missing: ['c'] } };
  const ended = withRunFinished(run, FACTS, ['it is not replicating']);
  assert.deepEqual([stateOf(ended), ended.comparedAt], ['failed', MONDAY]);
  assert.equal(dueReason(ended, FACTS), undefined);
  assert.equal(dueReason(ended, { ...FACTS, now: FACTS.now + DAY / 24 }), 'schedule');
});

test('a difference is repaired only if the request that found it asks for that, and still stands', () => {
  const request = { id: 'r', repair: true };
  const begun = withDueRun(DIFFERING, { ...FACTS, request });
  assert.equal(withDueRun(begun, FACTS).full, undefined);
  assert.equal(stateOf(withRunFinished(begun, FACTS, [])), 'differs');
  const ended = withRunFinished(begun, { ...FACTS, request }, []);
  assert.equal(stateOf(ended), 'repairing');
  assert.equal(withDueRun(ended, { ...FACTS, request }).full, undefined);
  assert.equal(stateOf(withRepaired(ended, { server: 'b', kept: 'data.replaced', at: 1 })), 'equal');
});

test('when a differing server takes over, all others differ from it, and no requested repair spreads its values', () => {
  const record = { ...COMPARED, differences: [{ ...FOUND, isToRepair: true }] };
  const { differences } = takenOver(record, 'b', ['a', 'c']);
  assert.deepEqual(
    differences.map(({ server, isToRepair }) => [server, isToRepair]),
    [
      ['a', false],
      ['c', false],
    ],
  );
  assert.deepEqual(takenOver(record, 'c', ['a', 'b']).differences, record.differences);
});

test('the primary is not restarted while its standby may differ, and a failover to one that differs is unsafe', () => {
  const lease = (comparison: ComparisonRecord): DatabaseLease => ({
    ...NO_LEASE,
    primary: 'a',
    state: 'active',
    standby: { id: 'b', life: '1' },
    comparison,
  });
  const members = ['a', 'b'].map((id) => ({ id, isReady: true, isOutdated: id === 'a' }));
  const records = [COMPARED, { ...COMPARED, unverified: ['b'] }, DIFFERING];
  assert.deepEqual(
    records.map((one) => nextToRestart(members, lease(one))),
    ['a', undefined, undefined],
  );
  assert.deepEqual(
    records.map((one) => failoverReadiness('replication', lease(one)).isSafe),
    [true, true, false],
  );
});

test('a record that cannot be read leaves the rest of the lease', () => {
  const lease = parseLease(
    JSON.stringify({ ...NO_LEASE, primary: 'a', comparison: { differences: 1 }, verify: undefined }),
  );
  assert.deepEqual([lease.primary, lease.comparison, lease.verify], ['a', null, null]);
});

test("a table's name cannot act on a terminal, and the advice names the repair", () => {
  const comparison = { ...COMPARED, differences: [{ ...FOUND, table: 'shop.\u001b[2J' }] };
  const text = comparisonLines(comparisonStatus({ comparison }) ?? assert.fail(), ' --context prod').join(
    '\n',
  );
  assert.ok(!text.includes('\u001b'));
  assert.match(text, /holdfast database verify --repair --context prod$/);
});
