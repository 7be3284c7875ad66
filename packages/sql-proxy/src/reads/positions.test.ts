import assert from 'node:assert/strict';
import { test } from 'node:test';
import { includesPosition, isPosition } from './positions.ts';

test('a position includes another only with the same writer in every domain', () => {
  const cases = [
    ['0-1-10', '', true],
    ['0-1-10', '0-1-10', true],
    ['0-1-10', '0-1-9', true],
    ['1-2-3,0-1-10', '0-1-10,1-2-3', true],
    ['', '0-1-1', false],
    ['0-1-9', '0-1-10', false],
    ['0-1-10', '0-1-10,1-2-3', false],
    ['0-1-11', '0-2-10', false],
    ['0-1-9007199254740992', '0-1-9007199254740993', false],
  ] as const;
  for (const [applied, wanted, expected] of cases)
    assert.equal(includesPosition(applied, wanted), expected, `${applied} and ${wanted}`);
});

test('only a list of GTIDs is put into a statement', () => {
  assert.deepEqual(['', '0-1-2,3-4-5', "0-1-2'", '0-1'].map(isPosition), [true, true, false, false]);
});
