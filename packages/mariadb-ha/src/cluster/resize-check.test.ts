import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from './lease.ts';
import { checkResize, type ResizeFacts, type ResizeDecision } from './resize-check.ts';

const FINE = { isOutdated: false };
const OUTDATED = { isOutdated: true };

const pods = (count: number): string[] => Array.from({ length: count }, (_, n) => `db-${n}`);
const by = (primary: string | null): DatabaseLease => ({ ...NO_LEASE, epoch: 3, primary, state: 'active' });

/** Returns the decision for a database that currently has three servers. */
function decide(count: number, facts: Partial<ResizeFacts>): ResizeDecision {
  const there = { running: 'members', present: pods(3), replicas: 3, lease: undefined } as const;
  return checkResize({ desired: pods(count), ...there, ...facts });
}

test('servers without a lease may change to any topology', () => {
  for (const lease of [undefined, NO_LEASE])
    for (const running of ['alone', 'members', 'none'] as const)
      assert.deepEqual(decide(3, { running, lease }), FINE);
});

test('a single server has more writes than an older lease covers, so the lease is deleted first', () => {
  for (const count of [1, 3])
    assert.deepEqual(decide(count, { running: 'alone', present: pods(1), lease: by('db-1') }), OUTDATED);
});

test('the notice of servers that never joined a single server is deleted with them', () => {
  const lease = { ...NO_LEASE, blocked: 'db-0 does not respond' };
  assert.deepEqual([decide(3, { lease }), decide(1, { running: 'alone', lease })], [FINE, OUTDATED]);
});

test('members continue with their lease, even after the App was deleted and recreated', () => {
  for (const running of ['members', 'none'] as const)
    for (const primary of ['db-2', null]) assert.deepEqual(decide(3, { running, lease: by(primary) }), FINE);
});

test('a primary that is being removed switches over first, and that is requested once', () => {
  for (const count of [1, 2]) {
    const { successor, problem = '', isOutdated } = decide(count, { lease: by('db-2') });
    assert.deepEqual([successor, isOutdated], ['db-0', false]);
    assert.match(problem, /switching over to db-0 from db-2/);
    const requested = decide(count, { lease: { ...by('db-2'), wanted: 'db-0' } });
    assert.deepEqual([requested.successor, requested.problem], [undefined, problem]);
  }
});

test('a member becomes a single server only after all others have stopped, so that none can take over', () => {
  const lease = by('db-0');
  assert.match(
    decide(1, { lease: { ...lease, state: 'promoting' } }).problem ?? '',
    /does not accept writes/,
  );
  assert.deepEqual(decide(1, { lease }), FINE, 'the others are stopped');
  assert.match(decide(1, { lease, replicas: 1 }).problem ?? '', /waiting for db-1, db-2 to stop/);
  assert.deepEqual(decide(1, { lease, replicas: 1, present: pods(1) }), OUTDATED);
});

test('a primary that loses quorum or restarts while the others are removed still becomes a single server', () => {
  const lease = { ...by('db-0'), state: 'released', blocked: 'db-1 may have later writes' } as const;
  const left = { replicas: 1, present: pods(1) };
  assert.deepEqual(decide(1, { ...left, lease }), OUTDATED);
  assert.match(decide(1, { lease }).problem ?? '', /later writes$/);
  for (const other of [{ writers: 'all' }, { state: 'promoting' }, { primary: 'db-1' }] as const) {
    const { isOutdated, problem = '' } = decide(1, { ...left, lease: { ...lease, ...other } });
    assert.equal(isOutdated, false);
    assert.match(problem, /To bring the removed servers back, set topology: replication/);
  }
});

test('a stopped database restarts only with the server that has the latest data', () => {
  const gone = { running: 'none', present: [], replicas: 0 } as const;
  assert.deepEqual(decide(1, { ...gone, lease: by('db-0') }), OUTDATED);
  for (const count of [1, 2])
    assert.match(decide(count, { ...gone, lease: by('db-2') }).problem ?? '', /db-2 has the latest/);
  assert.match(decide(1, { lease: by(null) }).problem ?? '', /not known which server/);
});
