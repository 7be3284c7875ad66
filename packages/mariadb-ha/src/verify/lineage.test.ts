import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  areAlike,
  equalEntries,
  inherited,
  isNewChange,
  merged,
  pruned,
  unverifiedFiles,
  type Lineage,
} from './lineage.ts';

function withEqual(lineage: Lineage, own: string, other: string): Lineage {
  return { ...lineage, ...equalEntries(lineage, own, other) };
}

test('a table is unverified until it is compared or cloned, whatever it is renamed to', () => {
  assert.deepEqual(unverifiedFiles({}, { 'a/t': 'p' }, { 'a/t': 's' }), ['a/t']);
  assert.deepEqual(unverifiedFiles({}, { 'a/t': 'p' }, {}), ['a/t']);
  assert.deepEqual(unverifiedFiles({}, { 'a/t': 'p' }, { 'a/t': 'p' }), []);
  const lineage = withEqual({}, 'p', 's');
  assert.deepEqual(unverifiedFiles(lineage, { 'a/u': 'p' }, { 'a/u': 's' }), []);
  assert.deepEqual(unverifiedFiles(lineage, { 'a/u': 'p2' }, { 'a/u': 's' }), ['a/u']);
});

test('copies that were compared with different primaries are not alike', () => {
  const lineage = withEqual(withEqual({}, 'p', 's'), 'q', 'r');
  assert.equal(areAlike(lineage, 'q', 's'), false);
  assert.equal(areAlike(withEqual(lineage, 's', 't'), 'p', 't'), true);
});

test('only a difference from a schema change that Holdfast has witnessed is new', () => {
  const old = merged(inherited({ t: 'p' }), inherited({ t: 's' }));
  assert.deepEqual([areAlike(old, 'p', 's'), isNewChange(old, 'p', 's')], [false, false]);
  assert.equal(isNewChange(withEqual(old, 'p', 'r'), 'p', 's'), false);
  assert.equal(isNewChange(old, 'p', 's2'), true);
  assert.equal(isNewChange({}, 'p', 'p'), false, 'a clone that was changed secretly');
});

test('a comparison outranks an inherited mark on either side, and marks that no server has are forgotten', () => {
  const compared = withEqual({}, 'p', 's');
  const old = inherited({ t: 's' });
  for (const both of [merged(compared, old), merged(old, compared)]) assert.ok(areAlike(both, 'p', 's'));
  assert.deepEqual(pruned(compared, [{ t: 's' }]), { s: 'p' });
});
