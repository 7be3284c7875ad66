import assert from 'node:assert/strict';
import { test } from 'node:test';
import { touchedBy, type Stamps } from './touched-objects.ts';

const FOLDER = '/nowhere';
const NOW = 1_000_000;

function stamps(files: Readonly<Record<string, string>>): Stamps {
  return {
    takenAt: NOW,
    files: new Map(Object.entries(files).map(([name, stamp]) => [name, { stamp, changedAt: NOW - 5 }])),
  };
}

test('a table without a .frm file forces a full read, even just after another one was created', () => {
  const same = { before: stamps({ 'price.frm': 'a' }), after: stamps({ 'price.frm': 'a' }) };
  assert.equal(touchedBy(FOLDER, ['create_table'], same), undefined);
});

test('a newly created table is touched, and so is one that was created a moment before', () => {
  const made = {
    before: stamps({ 'price.frm': 'a' }),
    after: stamps({ 'price.frm': 'a', 'visit.frm': 'b' }),
  };
  assert.deepEqual(touchedBy(FOLDER, ['create_table'], made)?.tables, ['price', 'visit']);
});
