import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mustClose, openStreams, STREAM_GRACE_MS } from './open-streams.ts';

/** These are the relevant lines of HAProxy 2.6's reply. */
const stream = (id: string, server: string, states?: string): string =>
  `${id}: [09/Jan/2027:03:25:17.197794] id=0 proto=tcpv4 source=127.0.0.1:4711
  backend=web (id=3 mode=http) addr=127.0.0.1:4712
  server=${server} (id=1) addr=127.0.0.1:3000
${states === undefined ? '' : `  txn=0x55f02ca5c4f0 flags=0x3000 meth=1 status=-1 ${states} req.f=0x4c rsp.f=0x00\n`}`;

const STREAMS = openStreams(
  [
    stream('0xa1', 'web-1', 'req.st=MSG_DONE rsp.st=MSG_RPBEFORE'),
    stream('0xa2', 'web-1', 'req.st=MSG_TUNNEL rsp.st=MSG_TUNNEL'),
    stream('0xa3', '<NONE>'),
    stream('0xa4', 'web-1', 'req.st=MSG_DONE rsp.st=MSG_DATA'),
    stream('0xa5', 'web-1', 'req.st=MSG_DATA rsp.st=MSG_RPBEFORE'),
    stream('0xa6', 'holdfast_next', 'req.st=MSG_TUNNEL rsp.st=MSG_TUNNEL'),
  ].join(''),
);

test("a worker's own commands and what it has passed on are no open requests", () => {
  assert.deepEqual(
    STREAMS.map(({ id }) => id),
    ['0xa1', '0xa2', '0xa4', '0xa5'],
  );
});

test('WebSockets are closed at once, streams after a while, and running requests never', () => {
  const closed = (waited: number): string[] =>
    STREAMS.filter((one) => mustClose(one, waited)).map(({ id }) => id);
  assert.deepEqual(closed(0), ['0xa2']);
  assert.deepEqual(closed(STREAM_GRACE_MS - 1), ['0xa2']);
  assert.deepEqual(closed(100 * STREAM_GRACE_MS), ['0xa2', '0xa4', '0xa5']);
});
