/** The access log and the request id, and the counters behind the history, with a real HAProxy. */
import assert from 'node:assert/strict';
import { createConnection } from 'node:net';
import { afterEach, test } from 'node:test';
import * as fc from 'fast-check';
import { SLOTS } from '@holdfast/sessions/protocol';
import type { StatefulSpec } from '../src/router/config/router-spec.ts';
import { eventually, HOST, TestInstance, TestRouter, type Layout } from './haproxy.ts';

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

/** Starts one service whose instance responds with the request id that it received. */
async function running(layout: Partial<Layout>, stateful?: StatefulSpec): Promise<TestRouter> {
  const instance = await new TestInstance('web-1').start();
  resources.defer(() => instance.crash());
  instance.answer = ({ headers, url }, response) =>
    response.writeHead(url === '/fail' ? 500 : 200).end(headers['x-request-id'] ?? 'none');
  const servers = [{ name: 'web-1', id: 1, host: HOST, port: instance.port, state: 'ready' } as const];
  const router = await TestRouter.create();
  resources.defer(() => router.close());
  const backends = [{ service: 'web', readyPath: '/ready', servers, ...(stateful && { stateful }) }];
  const tables =
    stateful === undefined
      ? []
      : [{ service: 'web', epoch: 1, owners: ['web-1'], slots: new Uint16Array(SLOTS) }];
  await router.writeFiles({ routes: [{ path: '/', service: 'web' }], backends, ...layout }, 'first', tables);
  await router.start('first');
  return router;
}

async function get(router: TestRouter, path: string, headers: Record<string, string> = {}): Promise<string> {
  return (await fetch(`http://${HOST}:${router.port}${path}`, { headers })).text();
}

/** Sends bytes that `fetch` would refuse, and waits until the router closes the connection. */
async function send(router: TestRouter, request: string): Promise<void> {
  const socket = createConnection(router.port, HOST).on('error', () => undefined);
  socket.resume().write(request, 'latin1');
  await new Promise((resolve) => socket.once('close', resolve));
}

async function logged(router: TestRouter, count: number): Promise<Record<string, unknown>[]> {
  const lines = (): string[] =>
    router.log
      .split('\n')
      .slice(0, -1)
      .filter((line) => line.startsWith('{'));
  await eventually(`${count} requests are logged`, () => lines().length >= count);
  return lines().map((line) => JSON.parse(line) as Record<string, unknown>);
}

test('a request is logged with the id that its service gets, and without query, cookies or parameters', async () => {
  const router = await running({ accessLog: true });
  await get(router, '/.holdfast/ready');
  const id = await get(router, '/cart;jsessionid=secret?token=secret', { cookie: 'session=secret' });
  assert.match(id, UUID);
  const [{ time, bytes, durationMs, ...line } = {}, ...others] = await logged(router, 1);
  assert.deepEqual(line, {
    level: 'info',
    component: 'access',
    requestId: id,
    client: HOST,
    method: 'GET',
    host: `${HOST}:${router.port}`,
    path: '/cart',
    status: 200,
    service: 'web',
    instance: 'web-1',
    termination: '--',
  });
  assert.equal(new Date(String(time)).toISOString(), time);
  assert.deepEqual([typeof bytes, typeof durationMs, others], ['number', 'number', []]);
  assert.doesNotMatch(router.log, /secret|WARNING/);
});

test('an incoming id is kept only if it is well formed and comes from a trusted proxy', async () => {
  const behind = await running({ accessLog: true, trustedProxies: ['127.0.0.0/8'] });
  const headers = { 'x-request-id': 'edge-1', 'x-forwarded-for': '203.0.113.7' };
  assert.equal(await get(behind, '/', headers), 'edge-1');
  assert.partialDeepStrictEqual(await logged(behind, 1), [{ requestId: 'edge-1', client: '203.0.113.7' }]);
  for (const id of ['a"b', 'a, b', 'a'.repeat(129), ''])
    assert.match(await get(behind, '/', { 'x-request-id': id }), UUID);
  for (const layout of [{}, { trustedProxies: ['10.0.0.0/8'] }])
    assert.match(await get(await running({ accessLog: true, ...layout }), '/', headers), UUID);
});

test('every line is JSON, whatever bytes a request has', async () => {
  const router = await running({ accessLog: true });
  const unit = fc.oneof(
    fc.constantFrom('"', '\\', '%', '{', 'a'),
    fc.integer({ min: 1, max: 255 }).map((code) => String.fromCharCode(code)),
  );
  const text = fc.string({ unit }).map((one) => one.replaceAll(/[\r\n]/g, ''));
  const long = ['\u00ff', '"', '\\'].map((one): [string, string] => [one.repeat(5_000), one.repeat(5_000)]);
  const requests = [...(await fc.sample(fc.tuple(text, text), { seed: 1, numRuns: 100 })), ...long].map(
    ([path, host]) => `GET /${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`,
  );
  requests.push('"not" HTTP\r\n\r\n', 'PURGE /last HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
  for (const request of requests) await send(router, request);
  const lines = await logged(router, requests.length);
  assert.equal(lines.length, requests.length);
  assert.ok(lines.some(({ path }) => path === `/${'"'.repeat(399)}`));
  assert.partialDeepStrictEqual(lines.slice(-2), [{ status: 400 }, { method: 'PURGE', path: '/last' }]);
});

test('no path is logged where a path holds the user key, and the user counts as a session', async () => {
  const router = await running({ accessLog: true }, { key: { kind: 'path', segment: 2 }, idleMs: 60_000 });
  await get(router, '/users/alice');
  assert.partialDeepStrictEqual(await logged(router, 1), [{ status: 200, service: 'web' }]);
  assert.doesNotMatch(router.log, /alice/);
  assert.equal((await router.meter.read()).services.get('web')?.sessions, 1);
});

test('by default nothing is logged and no id is added, but responses and errors are counted', async () => {
  const router = await running({});
  assert.deepEqual([await get(router, '/'), await get(router, '/fail')], ['none', 'none']);
  const { services } = await router.meter.read();
  assert.deepEqual([...services.keys()], ['web']);
  assert.partialDeepStrictEqual(services.get('web'), { responses: 2, errors: 1 });
  assert.doesNotMatch(router.log, /access/);
});
