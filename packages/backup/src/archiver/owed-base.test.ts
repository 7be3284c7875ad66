import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Base } from '../archive/format.ts';
import { followsFailover, mayBegin } from './owed-base.ts';

const HOUR = 3_600_000;
const now = 100 * HOUR;
const calm = { now, owedSince: now - 2_000, schemaChangedAt: now - 2_000, isMigrating: false, bases: [] };

test('an owed base backup waits for the end of a burst and of migrations, but not for ever', () => {
  assert.equal(mayBegin(calm), true);
  for (const busy of [{ schemaChangedAt: now - 100 }, { isMigrating: true }]) {
    assert.equal(mayBegin({ ...calm, ...busy }), false);
    assert.equal(mayBegin({ ...calm, ...busy, owedSince: now - 61_000 }), true);
  }
});

test('a large database gets only a few base backups an hour', () => {
  const bases = (count: number, bytes: number): Pick<Base, 'time' | 'bytes'>[] =>
    Array.from({ length: count }, () => ({ time: now - 60_000, bytes }));
  assert.equal(mayBegin({ ...calm, bases: bases(2, 1e10) }), true);
  assert.equal(mayBegin({ ...calm, bases: bases(3, 1e10) }), false);
  assert.equal(mayBegin({ ...calm, bases: bases(30, 1e6) }), true);
  assert.equal(mayBegin({ ...calm, now: now + HOUR, bases: bases(3, 1e10) }), true);
});

test('a new primary gets a base backup only soon after a dependent statement', () => {
  const totals = { writes: 1, migrations: 0, downtime: 0, erased: 0 };
  const after = { ...totals, dependent: { entry: 1, time: now, table: 'orders' } };
  const base = { server: 'db-1' } as Base;
  assert.equal(followsFailover(after, base, 'db-2', now + HOUR), true);
  assert.equal(followsFailover(after, base, 'db-1', now + HOUR), false);
  assert.equal(followsFailover(after, base, 'db-2', now + 25 * HOUR), false);
  assert.equal(followsFailover(totals, base, 'db-2', now), false);
});
