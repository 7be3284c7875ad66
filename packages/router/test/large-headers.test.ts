import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { HOST, isHaproxyAtLeast, TestRouter } from './haproxy.ts';

const cookies = (bytes: number): string => `a=${'x'.repeat(bytes)}`;

test('32 KB of headers pass, more is rejected, and the limit for a response is named', async (t) => {
  const app = createServer({ maxHeaderSize: 2 ** 17 }, (request, response) => {
    const size = Number(request.url?.slice(1));
    response.setHeader('set-cookie', cookies(size)).end(String(request.headers.cookie?.length));
  }).listen(0, HOST);
  t.after(() => app.close());
  await once(app, 'listening');
  const { port } = app.address() as AddressInfo;
  const router = await TestRouter.create();
  t.after(() => router.close());
  const server = { name: 'web-1', id: 1, host: HOST, port, state: 'ready' } as const;
  const backends = [{ service: 'web', readyPath: '/1', servers: [server] }];
  await router.writeFiles({ routes: [{ path: '/', service: 'web' }], backends }, 'first', []);
  await router.start('first');
  const ask = async (cookie: number, answer: number): Promise<[number, string]> => {
    const headers = { cookie: cookies(cookie), connection: 'close' };
    const response = await fetch(`http://${HOST}:${router.port}/${answer}`, { headers });
    return [response.status, await response.text()];
  };
  assert.deepEqual(await ask(32_000, 1), [200, '32002']);
  assert.equal((await ask(42_000, 1))[0], (await isHaproxyAtLeast('3.4')) ? 431 : 400);
  const [bad, answer] = await ask(1, 42_000);
  assert.deepEqual([bad, /more than 32 KB/.test(answer)], [502, true]);
});
