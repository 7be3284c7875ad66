import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePosition, recoveredPosition } from './position.ts';

const uuid = '5f495ae7-fdd8-11f1-a93f-2602c6204174';

test("a position is parsed from the server's output, with or without a binary log GTID", () => {
  const said = (position: string): string =>
    `2026-12-22  7:24:18 0 [Note] WSREP: Recovered position: ${position}\n2026-12-22 ...`;
  assert.deepEqual(recoveredPosition(said(`${uuid}:17`)), { uuid, seqno: 17 });
  assert.deepEqual(recoveredPosition(said(`${uuid}:17,0-1-5`)), { uuid, seqno: 17 });
  assert.equal(recoveredPosition('WSREP: disabled'), undefined);
});

test('data that was never in a cluster has no position', () => {
  assert.equal(parsePosition('00000000-0000-0000-0000-000000000000:-1'), undefined);
  assert.equal(parsePosition('00000000-0000-0000-0000-000000000000:4'), undefined);
  assert.equal(parsePosition(`${uuid}:-1`), undefined);
});
