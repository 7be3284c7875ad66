/** A load balancer or proxy in front of the router: its health checks, its connections, and its forwarding headers. */
import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { SHUTDOWN_COMMAND } from '../../src/routing/router/config/router-shutdown.ts';
import type { ConfigChange, Layout } from '../support/haproxy.ts';
import { HOST, TestInstance, TestRouter } from '../support/haproxy.ts';

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

/** Starts one service whose instance responds with the headers that it received. */
async function running(layout: Partial<Layout>, change?: ConfigChange): Promise<TestRouter> {
  const instance = await new TestInstance('web-1').start();
  resources.defer(() => instance.crash());
  instance.answer = ({ headers }, response) => response.end(JSON.stringify(headers));
  const server = { name: 'web-1', id: 1, host: HOST, port: instance.port, state: 'ready' } as const;
  const router = await TestRouter.create();
  resources.defer(() => router.close());
  if (change !== undefined) router.change = change;
  const backends = [{ service: 'web', readyPath: '/ready', servers: [server] }];
  await router.writeFiles({ routes: [{ path: '/app', service: 'web' }], backends, ...layout }, 'first', []);
  await router.start('first');
  return router;
}

test('the router serves its own readiness path, even without a service at /, and reports its shutdown', async () => {
  const router = await running({});
  const status = async (path: string): Promise<number> =>
    (await fetch(`http://${HOST}:${router.port}${path}`)).status;
  assert.deepEqual([await status('/'), await status('/.holdfast/ready')], [404, 200]);
  await router.runtime.tell(SHUTDOWN_COMMAND);
  assert.deepEqual([await status('/app'), await status('/.holdfast/ready')], [200, 503]);
});

async function told(router: TestRouter, headers: Record<string, string>): Promise<unknown[]> {
  const response = await fetch(`http://${HOST}:${router.port}/app`, { headers });
  const got = (await response.json()) as Record<string, string>;
  return [got['x-forwarded-for'], got['x-forwarded-proto']];
}

const SAID = { 'x-forwarded-for': '6.6.6.6, 203.0.113.7, 10.1.2.3', 'x-forwarded-proto': 'https' };

test('behind trusted proxies the client is the last untrusted address', async () => {
  const router = await running({ trustedProxies: ['127.0.0.0/8', '10.0.0.0/8', 'fd00::/8'] });
  assert.deepEqual(await told(router, SAID), ['203.0.113.7', 'https']);
  assert.deepEqual(await told(router, { 'x-forwarded-for': '2001:db8::7' }), ['2001:db8::7', 'http']);
  assert.deepEqual(await told(router, {}), [HOST, 'http']);
});

test('the headers of an untrusted client are not trusted', async () => {
  for (const trustedProxies of [['10.0.0.0/8'], []]) {
    const router = await running({ trustedProxies });
    assert.deepEqual(await told(router, SAID), [HOST, 'http']);
  }
});

test('without trusted proxies the peer’s address is appended to the header', async () => {
  const router = await running({});
  assert.deepEqual(await told(router, SAID), [`${SAID['x-forwarded-for']}, ${HOST}`, 'https']);
});

test('an IPv4 client of a dual-stack router is reported with its IPv4 address', async () => {
  for (const trustedProxies of [undefined, [], ['10.0.0.0/8'], ['127.0.0.1']]) {
    const change = (config: string): string => config.replace(/bind 127\.0\.0\.1:/, 'bind [::]:');
    const router = await running(trustedProxies === undefined ? {} : { trustedProxies }, change);
    assert.deepEqual(await told(router, {}), [HOST, 'http']);
    const trusted = trustedProxies?.includes(HOST) === true;
    const [from] = await told(router, { 'x-forwarded-for': '203.0.113.7' });
    if (trustedProxies !== undefined) assert.equal(from, trusted ? '203.0.113.7' : HOST);
  }
});

test('under many connections each is closed after its response, so that idle ones leave room', async () => {
  const connectionOf = async (router: TestRouter): Promise<string | null> =>
    (await fetch(`http://${HOST}:${router.port}/app`)).headers.get('connection');
  assert.notEqual(await connectionOf(await running({})), 'close');
  const crowded = await TestRouter.create();
  resources.defer(() => crowded.close());
  crowded.change = (config) => config.replace(/fe_conn gt \d+/, 'fe_conn gt 0');
  await crowded.writeFiles({ routes: [], backends: [] }, 'first', []);
  await crowded.start('first');
  assert.equal(await connectionOf(crowded), 'close');
});
