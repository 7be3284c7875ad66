/** A load balancer or proxy in front of the router: its health checks, its connections, and its forwarding headers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, test } from 'node:test';
import { CLOSE_ON_SHUTDOWN_LINE, SHUTDOWN_COMMAND } from '../src/router/config/router-shutdown.ts';
import { freePort } from '@holdfast/testing/free-port';
import type { ConfigChange, Layout } from './haproxy.ts';
import { HOST, TestInstance, TestRouter } from './haproxy.ts';
import { ask } from './load.ts';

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

async function told(router: Pick<TestRouter, 'port'>, headers: Record<string, string>): Promise<unknown[]> {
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

const FORGED = Object.fromEntries(
  `x-forwarded-host x-forwarded-prefix x-forwarded-port x-forwarded-ssl x-forwarded-user forwarded forwarded-for x-forwarded
  x-real-ip client-ip true-client-ip cf-connecting-ip x-cluster-client-ip fastly-client-ip x-original-url x-rewrite-url
  x-original-forwarded-for x-url-scheme x-script-name x_forwarded_for x-forwarded_proto x.real.ip x_forwarded_user`
    .split(/\s+/)
    .map((name) => [name, 'forged']),
);

/** Returns the headers that reach the service as the client has sent them. */
async function passed(port: number): Promise<string[]> {
  const headers = { ...FORGED, 'x-user': 'forged', 'x-tooltip': 'forged' };
  const got = JSON.parse((await ask(port, { path: '/app', headers })).body) as Record<string, string>;
  return Object.keys(got).filter((name) => got[name] === 'forged');
}

const OTHERS = ['x-user', 'x-tooltip'];

test('a client that is no trusted proxy sets no forwarding header, and escapes no rate limit', async () => {
  const rateLimits = [{ path: '/', requests: 2, per: 3_600_000 }];
  for (const trust of [{}, { trustedProxies: ['10.0.0.0/8'] }, { trustedProxies: [] }]) {
    const router = await running({ ...trust, trustedHeaders: ['X-Forwarded-*'], rateLimits });
    assert.deepEqual(await told(router, SAID), [HOST, 'http']);
    assert.deepEqual(await passed(router.port), OTHERS);
    const headers = { 'x-forwarded-for': '192.0.2.1' };
    assert.equal((await ask(router.port, { path: '/app', headers })).status, 429);
  }
});

test('a trusted proxy sets only the headers that it is trusted for', async () => {
  const trustedHeaders = ['Forwarded', 'X-Forwarded-U*', 'X-Real-IP'];
  const { port } = await running({ trustedProxies: [HOST], trustedHeaders });
  assert.deepEqual(await passed(port), ['x-forwarded-user', 'forwarded', 'x-real-ip', ...OTHERS]);
});

test('an ingress tells the address and the protocol, and a client forges nothing through it or past it', async () => {
  const ingressPort = await freePort();
  const router = await running({ ingressPort });
  const appended = { 'x-forwarded-for': '6.6.6.6, 10.1.2.3', 'x-forwarded-proto': 'http, https' };
  assert.deepEqual(await told({ port: ingressPort }, appended), ['10.1.2.3', 'https']);
  assert.deepEqual(await told(router, appended), [HOST, 'http']);
  for (const port of [ingressPort, router.port]) assert.deepEqual(await passed(port), OTHERS);
  const { body } = await ask(ingressPort, { path: '/app', headers: { ...appended, 'x-real-ip': '6.6.6.6' } });
  assert.match(body, /"x-real-ip":"10\.1\.2\.3"/);
});

test("behind Google's load balancer, the client is the entry before its own", async () => {
  const ingressPort = await freePort();
  await running({ ingressPort }, (config) => config.replace('35.191.0.0/16', HOST));
  assert.deepEqual(await told({ port: ingressPort }, SAID), ['203.0.113.7', 'https']);
});

test('an IPv4 client of a dual-stack router is reported with its IPv4 address', async () => {
  for (const trustedProxies of [undefined, [], ['10.0.0.0/8'], ['127.0.0.1']]) {
    const change = (config: string): string => config.replace(/bind 127\.0\.0\.1:/, 'bind [::]:');
    const router = await running(trustedProxies === undefined ? {} : { trustedProxies }, change);
    assert.deepEqual(await told(router, {}), [HOST, 'http']);
    const trusted = trustedProxies?.includes(HOST) === true;
    const [from] = await told(router, { 'x-forwarded-for': '203.0.113.7' });
    assert.equal(from, trusted ? '203.0.113.7' : HOST);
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

test('a router that is crowded or shutting down leaves the header that a WebSocket handshake needs', async () => {
  const instance = resources.use(createServer().listen(0, HOST));
  await once(instance, 'listening');
  instance.on('request', (_, response) => response.end());
  instance.on('upgrade', (_, socket) =>
    socket.end(
      'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n',
    ),
  );
  const { port } = instance.address() as AddressInfo;
  const servers = [{ name: 'web-1', id: 1, host: HOST, port, state: 'ready' } as const];
  const router = await running({ backends: [{ service: 'web', readyPath: '/ready', servers }] }, (config) =>
    config
      .replace(/fe_conn gt \d+/, 'fe_conn gt 0')
      .replace('  option idle-close', `${CLOSE_ON_SHUTDOWN_LINE}\n$&`),
  );
  await router.runtime.tell(SHUTDOWN_COMMAND);
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  };
  const sent = get(`http://${HOST}:${router.port}/app`, { headers });
  const [response] = (await Promise.race([once(sent, 'upgrade'), once(sent, 'response')])) as [
    IncomingMessage,
  ];
  response.socket.destroy();
  assert.equal(response.statusCode, 101);
  assert.match(response.headers.connection ?? '', /^upgrade$/i);
});
