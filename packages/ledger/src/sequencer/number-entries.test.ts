import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryLeaf } from '../entry.ts';
import { EMPTY_TREE, grow } from '../merkle/growing-tree.ts';
import { numberEntries, type Head } from './number-entries.ts';

const SALTS = 'ab'.repeat(16 * 4);
const NOW = 1_700_000_000_000_999;

test('each log has an order of its own, and times that rise whatever the clock says', () => {
  const ahead: Head = { epoch: 3, time: NOW + 10, tree: grow(EMPTY_TREE, [Buffer.alloc(32)]).tree };
  const submissions = ['a', 'b', 'a', 'b'].map((log, index) => ({ log, key: String(index), payload: '' }));
  const { entries, heads } = numberEntries(submissions, {
    heads: new Map([['b', ahead]]),
    epoch: 7,
    now: NOW,
    salts: SALTS,
  });
  assert.deepEqual(
    entries.map(({ log, seq, time, timeText }) => [log, seq, time - NOW, timeText]),
    [
      ['a', 1, 0, '2023-11-14T22:13:20.000999Z'],
      ['b', 2, 11, '2023-11-14T22:13:20.001010Z'],
      ['a', 2, 1, '2023-11-14T22:13:20.001000Z'],
      ['b', 3, 12, '2023-11-14T22:13:20.001011Z'],
    ],
  );
  assert.deepEqual(
    heads.map(({ log, before, after }) => [
      log,
      before.epoch,
      after.epoch,
      after.tree.size,
      after.time - NOW,
    ]),
    [
      ['a', 0, 7, 2, 1],
      ['b', 3, 7, 3, 12],
    ],
  );
  const own = entries.filter(({ log }) => log === 'a');
  const leaves = own.map(({ seq, timeText: time, hash }, index) =>
    entryLeaf({ seq, time, hash, key: String(index * 2) }),
  );
  assert.deepEqual(heads[0]?.after.tree, grow(EMPTY_TREE, leaves).tree);
});
