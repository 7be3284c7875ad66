import assert from 'node:assert/strict';
import { test } from 'node:test';
import { observedBackup, reportText } from '../report.ts';
import { backupHealth, type HealthFacts } from './backup-health.ts';

const NOW = 1e9;
const healthy: HealthFacts = { now: NOW, startedAt: NOW - 1e6, archivedUntil: NOW - 400, hasBase: true };
const stateOf = (facts: Partial<HealthFacts>): string => backupHealth({ ...healthy, ...facts }).state;

test('backups are ready only while the present can be restored', () => {
  assert.equal(stateOf({}), 'ready');
  assert.equal(stateOf({ hasBase: false }), 'preparing');
  assert.equal(stateOf({ startedAt: NOW - 100 }), 'starting');
});

test('a failover is no failure, but a stall is one within a minute, even without an error', () => {
  assert.equal(stateOf({ archivedUntil: NOW - 10_000, obstacle: 'no primary' }), 'ready');
  assert.match(backupHealth({ ...healthy, archivedUntil: NOW - 31_000 }).problem ?? '', /are not archived/);
  assert.equal(stateOf({ baseFailure: { since: NOW - 5_000, problem: 'x' } }), 'ready');
  assert.equal(stateOf({ baseFailure: { since: NOW - 50_000, problem: 'x' } }), 'failed');
  assert.equal(stateOf({ verification: { time: 0, tables: 0, problem: 'x' } }), 'failed');
});

test('the last report of a process that hangs does not stay green', () => {
  const report = reportText({ state: 'ready', to: '/b' }, NOW);
  const at = (now: number, startedAt = 0): string =>
    observedBackup(report, { to: '/b', startedAt, problem: undefined }, now).state;
  assert.deepEqual(
    [at(NOW + 20_000), at(NOW + 50_000), at(NOW + 2_000, NOW + 1_000)],
    ['ready', 'failed', 'starting'],
  );
});

test('volumes must have been stored once, and their snapshots may neither fail nor hang for long', () => {
  const stored = { lastRound: NOW - 1e5, failure: undefined, activeAt: undefined };
  const cases = [
    stored,
    { ...stored, lastRound: undefined },
    { ...stored, failure: { since: NOW - 5_000, problem: 'x' } },
    { ...stored, failure: { since: NOW - 50_000, problem: 'x' } },
    { ...stored, activeAt: NOW - 100_000 },
    { ...stored, activeAt: NOW - 400_000 },
    { ...stored, dueAt: NOW + 1 },
    { ...stored, dueAt: NOW - 1 },
  ];
  assert.deepEqual(
    cases.map((volumes) => stateOf({ volumes })),
    ['ready', 'preparing', 'ready', 'failed', 'ready', 'failed', 'ready', 'failed'],
  );
});
