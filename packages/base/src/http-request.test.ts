import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { sendRequest, type HttpRequest } from './http-request.ts';

async function serve(t: TestContext, listener: RequestListener): Promise<HttpRequest> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: false };
}

test('sends a string or a stream, and returns a response of any status', async (t) => {
  const target = await serve(t, (request, response) => request.pipe(response.writeHead(503)));
  for (const body of ['hello', Readable.from(['hel', 'lo'])]) {
    const response = await sendRequest({ ...target, method: 'POST', body });
    assert.deepEqual([response.statusCode, await text(response)], [503, 'hello']);
  }
});

test('rejects when the connection breaks or the signal is aborted', async (t) => {
  const target = await serve(t, (request) => request.socket.destroy());
  await assert.rejects(sendRequest(target), { code: 'ECONNRESET' });
  await assert.rejects(sendRequest({ ...target, signal: AbortSignal.abort() }), { code: 'ABORT_ERR' });
});

test('rejects when the upload fails', async (t) => {
  const target = await serve(t, () => undefined);
  const body = new Readable({ read: () => void body.destroy(new Error('unreadable')) });
  await assert.rejects(sendRequest({ ...target, method: 'POST', body }));
});

test('an idle connection fails with the given message, before and after the headers', async (t) => {
  const target = await serve(t, ({ url }, response) => url === '/partial' && response.write('a'));
  const request = { ...target, timeout: 200, timeoutMessage: 'too slow' };
  await assert.rejects(sendRequest(request), { message: 'too slow' });
  await assert.rejects(sendRequest({ ...request, path: '/partial' }).then(text), { message: 'too slow' });
});

test('invalid options throw at once, so that they are not taken for a network error', async (t) => {
  const target = await serve(t, () => undefined);
  assert.throws(() => sendRequest({ ...target, headers: { token: 'a\nb' } }), { code: 'ERR_INVALID_CHAR' });
});
