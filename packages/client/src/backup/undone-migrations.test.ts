import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOT_ENDED } from '@holdfast/backup';
import type { CommandEnd } from '@holdfast/backup/testing';
import { undoesMigration } from './undone-migrations.ts';

const PLAN = {
  point: { segment: 1, entry: 5, sequence: 100 },
  time: 60_000,
  transactions: 3,
  isAllRead: true,
  tables: { orders: 2 },
  schemaChanges: ['DROP TABLE orders'],
};
const LATEST = { ...PLAN, transactions: 0, tables: {}, schemaChanges: [] };

test('files are held if their journal goes back, or if an earlier restore may have undone one', () => {
  const facts = { segment: 1, migrated: undefined };
  assert.equal(undoesMigration({}, PLAN, facts), false);
  assert.equal(undoesMigration({}, { ...PLAN, tables: { holdfast_migration: 1 } }, facts), true);
  assert.equal(undoesMigration({}, PLAN, { ...facts, segment: 9 }), true);
  assert.equal(undoesMigration({}, { ...PLAN, isAllRead: false }, facts), false);
  assert.equal(undoesMigration({}, LATEST, undefined), true);
  assert.equal(undoesMigration(undefined, PLAN, undefined), false);
});

test('a command is held if it ended after the restored point', () => {
  const isHeld = (migrated: CommandEnd | undefined, plan = PLAN): boolean =>
    undoesMigration({ run: 'migrate' }, plan, { segment: 1, migrated });
  assert.deepEqual([isHeld({ sequence: 100 }), isHeld({ sequence: 101 })], [false, true]);
  assert.deepEqual([isHeld({ time: 58_000 }), isHeld({ time: 59_000 })], [false, true]);
  assert.deepEqual([isHeld(undefined, { ...PLAN, schemaChanges: [] }), isHeld(undefined)], [false, true]);
  assert.equal(isHeld(undefined, { ...PLAN, schemaChanges: [], isAllRead: false }), true);
  assert.equal(
    undoesMigration({ run: 'migrate' }, LATEST, { segment: 1, migrated: { time: NOT_ENDED } }),
    false,
  );
});
