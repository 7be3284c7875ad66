import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { fetchFromPod } from './pod-http.ts';

const to = { pod: { namespace: 'team', name: 'db-0' }, port: 8081 };
const request = { method: 'POST', path: '/watch?for=1', body: 'hello' };
const open = (method: string, path: string) =>
  Promise.resolve(new Response(`${method} ${decodeURIComponent(path)}`));

test('a request goes through a forwarded port, which closes afterwards', async () => {
  const pod = createServer(
    (incoming, outgoing) => void text(incoming).then((body) => outgoing.end(`${incoming.url} ${body}`)),
  );
  let closed: Promise<unknown> | undefined;
  const forward = async (_: unknown, stream: Duplex) => {
    pod.emit('connection', stream);
    await (closed = once(stream, 'close'));
    return undefined;
  };
  assert.equal(await (await fetchFromPod({ forward, open }, to, request)).text(), '/watch?for=1 hello');
  await closed;
});

test('the port closes with the response, and does not wait for the node', { timeout: 60_000 }, async () => {
  let closed: Promise<unknown> | undefined;
  const forward = async (_: unknown, stream: Duplex) => {
    stream.resume().write('HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok');
    await (closed = once(stream, 'close'));
    return undefined;
  };
  assert.equal(await (await fetchFromPod({ forward, open }, to, request)).text(), 'ok');
  await closed;
});

test('the proxy is used only if no port is forwarded', async () => {
  const through = async (forward: () => Promise<string | undefined>) =>
    (await fetchFromPod({ forward, open }, to, request)).text();
  const proxied = 'POST /api/v1/namespaces/team/pods/db-0:8081/proxy/watch?for=1';
  assert.equal(await through(() => Promise.reject(new Error('forbidden'))), proxied);
  assert.equal(await through(() => Promise.resolve('connection refused')), 'connection refused');
  await assert.rejects(
    through(() => Promise.resolve('connection reset')),
    /pod team\/db-0: connection reset/,
  );
  await assert.rejects(
    through(() => Promise.resolve(undefined)),
    /hang up/,
  );
});
