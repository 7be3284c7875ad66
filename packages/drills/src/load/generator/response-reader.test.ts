/** Answers are read as RFC 9112 says, however their bytes arrive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ResponseReader, type HttpResponse, type ResponseExpectation } from './response-reader.ts';

/** The answer to `text` in pieces of so many bytes, and at how many bytes it was complete. */
function read(
  text: string,
  size: number,
  expected: Partial<ResponseExpectation> = {},
): [HttpResponse | undefined, number] {
  const reader = new ResponseReader({ isHead: false, wantsBody: true, ...expected });
  const bytes = Buffer.from(text);
  for (let at = 0; at < bytes.length; at += size) {
    const answer = reader.take(bytes.subarray(at, at + size));
    if (answer !== undefined) return [answer, Math.min(bytes.length, at + size)];
  }
  return [reader.end(), bytes.length];
}

const CASES: readonly (readonly [what: string, text: string, answer: Partial<HttpResponse>])[] = [
  ['with a length', 'HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nhällo', { body: 'hällo', mayGoOn: true }],
  [
    'in chunks with a trailer',
    'HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3;x=1\r\nabc\r\nA\r\n0123456789\r\n0\r\nx: y\r\n\r\n',
    { body: 'abc0123456789', mayGoOn: true },
  ],
  [
    'that says when to ask again',
    'HTTP/1.1 503 Service Unavailable\r\nretry-after: 2\r\ncontent-length: 0\r\n\r\n',
    { status: 503, retryAfter: 2 },
  ],
  ['without a body', 'HTTP/1.1 204 No Content\r\n\r\n', { status: 204, body: '', mayGoOn: true }],
  [
    'until the connection ends',
    'HTTP/1.0 200 OK\r\n\r\nall the rest',
    { body: 'all the rest', mayGoOn: false },
  ],
  [
    'after which the server closes',
    'HTTP/1.1 503 No\r\nconnection: close\r\ncontent-length: 0\r\n\r\n',
    { mayGoOn: false },
  ],
  [
    'after an interim one, with cookies',
    'HTTP/1.1 103 Early Hints\r\nlink: x\r\n\r\nHTTP/1.1 201 Made\r\nSet-Cookie: a=1\r\nset-cookie: b=2; Path=/\r\ncontent-length: 2\r\n\r\nok',
    { status: 201, cookies: ['a=1', 'b=2; Path=/'], body: 'ok' },
  ],
];

for (const [what, text, wanted] of CASES)
  test(`a response ${what}`, () => {
    for (const size of [1, 2, 7, 1000]) {
      const [answer, used] = read(text, size);
      assert.deepEqual({ ...answer, ...wanted }, answer, `in pieces of ${size}`);
      assert.equal(used, Buffer.byteLength(text));
    }
  });

test('the response to HEAD ends after its headers', () => {
  const [answer] = read('HTTP/1.1 200 OK\r\ncontent-length: 999\r\n\r\n', 1000, { isHead: true });
  assert.equal(answer?.status, 200);
});

test('a response that is not HTTP is an error', () => {
  assert.throws(() => read('SSH-2.0-OpenSSH\r\n\r\n', 1000), /not HTTP/);
});
