import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatabaseObservation } from '@holdfast/engine/platform';
import { DatabaseUpgradeQueue } from './upgrade-queue.ts';

const ready: DatabaseObservation = { state: 'ready' };
const due: DatabaseObservation = { state: 'ready', trial: { name: 'trial', state: 'passed' } };
const starting: DatabaseObservation = { state: 'starting' };

test('databases are replaced one at a time, and a waiting application is woken', () => {
  const woken: string[] = [];
  const turns = new DatabaseUpgradeQueue((app) => woken.push(app));
  assert.equal(turns.seen('a/shop', due, 0).held, undefined);
  assert.match(turns.seen('b/wiki', due, 1).held ?? '', /a\/shop is being replaced/);
  assert.equal(turns.seen('a/shop', due, 2).held, undefined, 'its turn goes on');
  turns.seen('a/shop', ready, 3);
  assert.notEqual(turns.seen('b/wiki', due, 3).held, undefined, 'the server from before is still there');
  turns.seen('a/shop', starting, 3);
  assert.notEqual(turns.seen('b/wiki', due, 4).held, undefined);
  turns.seen('a/shop', ready, 5);
  assert.deepEqual(woken, ['b/wiki']);
  assert.equal(turns.seen('b/wiki', due, 6).held, undefined);
});

test('a database that does not come back holds up the others for ten minutes', () => {
  const turns = new DatabaseUpgradeQueue(() => undefined);
  turns.seen('a/shop', due, 0);
  assert.notEqual(turns.seen('b/wiki', due, 600_000).held, undefined);
  assert.equal(turns.seen('b/wiki', due, 600_001).held, undefined);
  assert.notEqual(turns.seen('a/shop', due, 600_002).held, undefined);
});

test('a database without a pending change is reported unchanged', () => {
  const turns = new DatabaseUpgradeQueue(() => undefined);
  for (const seen of [ready, starting, { state: 'none' } as const])
    assert.equal(turns.seen('a/shop', seen, 0), seen);
});
