import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PRIMARY, REPLICA } from '@holdfast/engine/testing/statuses';
import { withAlignedPositions } from './members.ts';

test('a replica that was sampled later is not shown ahead, but an errant or broken one is', () => {
  const shown = (primary: string, gtid: string, state = 'ready'): string | undefined =>
    withAlignedPositions([
      { ...PRIMARY, gtid: primary },
      { ...REPLICA, gtid, state },
    ])[1]?.gtid;
  assert.equal(shown('0-1-99', '0-1-100'), '0-1-99');
  assert.equal(shown('a1:7', 'a1:8'), 'a1:7');
  assert.equal(shown('0-1-99', '0-1-98'), '0-1-98');
  assert.equal(shown('0-1-99', '0-2-100'), '0-2-100');
  assert.equal(shown('0-1-99', '0-1-100', 'unready'), '0-1-100');
});
