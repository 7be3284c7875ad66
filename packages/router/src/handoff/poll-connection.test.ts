import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { PollConnection } from './poll-connection.ts';

const PLAIN = 'HTTP/1.1 200 OK\r\nContent-Length: 4\r\nDate: now\r\n\r\n"ü"';
const chunked = (chunks: string): string =>
  `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${chunks}0\r\n\r\n`;

/** Each request gets the next of the responses. */
async function polled(t: TestContext, responses: ((socket: Socket) => unknown)[], timeoutMs = 60_000) {
  const sockets: Socket[] = [];
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.push(socket);
    socket.on('error', () => undefined).on('data', () => void responses.shift()?.(socket));
  });
  t.after(() => sockets.forEach((socket) => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { sockets, poll: new PollConnection(`http://127.0.0.1:${port}/state`, 'Bearer a', timeoutMs) };
}

const whole = (text: string) => (socket: Socket) => socket.write(text);

test('plain responses share a connection, however they are split', async (t) => {
  const byteByByte =
    (text: string) =>
    async (socket: Socket): Promise<void> => {
      for (const byte of Buffer.from(text)) await setImmediate(socket.write(Buffer.of(byte)));
    };
  const responses = [PLAIN, chunked('4\r\n"ü"\r\n')].flatMap((text) => [whole(text), byteByByte(text)]);
  const { poll, sockets } = await polled(t, responses);
  while (responses.length > 0) assert.equal(await poll.get(), '"ü"');
  assert.equal(sockets.length, 1);
});

test('a closed connection leaves only that poll to the caller', async (t) => {
  const cut = (socket: Socket): unknown => socket.end(PLAIN.slice(0, -1));
  const { poll } = await polled(t, [cut, whole(PLAIN)]);
  assert.deepEqual([await poll.get(), await poll.get()], [undefined, '"ü"']);
});

test('after any other form of response, the next 20 polls are left to the caller too', async (t) => {
  for (const text of [
    chunked('1\r\n[\r\n1\r\n]\r\n'),
    `${PLAIN}more`,
    PLAIN.replace('1.1', '1.0'),
    PLAIN.replace('200', '503'),
    'x'.repeat(70_000),
  ]) {
    const { poll } = await polled(t, [whole(text), whole(PLAIN)]);
    for (let left = 21; left > 0; left -= 1) assert.equal(await poll.get(), undefined, text.slice(0, 80));
    assert.equal(await poll.get(), '"ü"');
  }
});

test('a late response is an error', async (t) => {
  const { poll } = await polled(t, [], 1);
  await assert.rejects(poll.get(), /no response within 1 ms/);
});
