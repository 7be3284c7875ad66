/** Routes by host, prefix stripping, redirects, rate limits and SNI, from `holdfast.yaml` to a real HAProxy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent } from 'node:http';
import { createServer, type AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import * as fc from 'fast-check';
import { answeredScenario, defaultScenario } from '@holdfast/drills/testing';
import { sendSmokeRequest } from '@holdfast/engine/status';
import { routerSpec } from '@holdfast/machine/testing';
import { slotOf } from '@holdfast/sessions/protocol';
import { parseApp } from '@holdfast/spec/parse';
import { matches } from '../src/request-match.ts';
import { ownerOfSlot } from '../src/owner-table.ts';
import { renewCertificate } from '../src/router/router-changes.ts';
import { RouterFiles } from '../src/router/router-files.ts';
import { SharedStickTables } from '../src/router/runtime/shared-stick-tables.ts';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { makeCertificate, shownCertificate } from '@holdfast/testing/certificates';
import { freePort } from '@holdfast/testing/free-port';
import { eventually, HOST, isHaproxyAtLeast, TestInstance, TestRouter, type Layout } from './haproxy.ts';
import { ask, type Answer, type Ask } from './load.ts';

const app = parseApp(
  `name: blog
services:
  web: { run: x }
  api: { run: x }
  rooms: { run: x, stateful: { key: { path: 2 } } }
  mute: { run: x, health: { tcp: true } }
routes:
  blog.example/: web
  blog.example/api: api
  blog.example/rooms: rooms
  api.example/: api
  '*.blog.example/': api
  shop.blog.example/cart: web
  /status: web
  /mute: mute
router:
  trustedProxies: [127.0.0.1]
  stripPrefix: [blog.example/api, blog.example/rooms]
  redirects:
    www.blog.example/: { to: 'https://blog.example', status: 301 }
    blog.example/old: { to: /new%20s }
    blog.example/en: { to: / }
  rateLimits:
    /status: { requests: 3, per: 1h, except: [10.9.0.0/16] }
    blog.example/login: { requests: 2, per: 1h }
    blog.example/quick: { requests: 1, per: 1s }
    blog.example/: { requests: 100000 }
  tls: { secret: first, extraSecrets: [blog, tenants], redirect: false }
`,
  'holdfast.yaml',
);
const table = steadyTable(undefined, 'rooms', equallyWeighted(['rooms-1', 'rooms-2']));
const resources = new AsyncDisposableStack();
let router: TestRouter;
let layout: Layout;
let tlsPort = 0;

before(async () => {
  router = await TestRouter.create();
  resources.defer(() => router.close());
  const mute = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, HOST);
  await once(mute, 'listening');
  resources.defer(() => void mute.close());
  const ports = new Map([['mute-1', (mute.address() as AddressInfo).port]]);
  for (const name of ['web-1', 'api-1', 'rooms-1', 'rooms-2']) {
    const instance = await new TestInstance(name).start();
    instance.answer = ({ url, headers }, response) =>
      response.end([name, headers.host, url, headers['x-forwarded-prefix'] ?? []].flat().join(' '));
    resources.defer(() => instance.crash());
    ports.set(name, instance.port);
  }
  const servers = [...ports].map(([name, port], index) => ({ name, id: index + 1, host: HOST, port }));
  tlsPort = await freePort();
  const sockets = { runtime: '', peer: '', next: '' };
  const spec = routerSpec({ app, routerPort: 0, tlsPort, structure: '' }, [], sockets);
  const backends = spec.backends.map((backend) => ({
    ...backend,
    servers: servers
      .filter(({ name }) => name.startsWith(backend.service))
      .map((server) => ({ ...server, state: 'ready' as const })),
  }));
  layout = { ...spec, backends, ownNames: ['blog-router'] };
  const certificates = await Promise.all([
    makeCertificate('first'),
    makeCertificate('blog', { names: 'DNS:blog.example' }),
    makeCertificate('tenants', { names: 'DNS:*.blog.example' }),
  ]);
  await new RouterFiles(router.folder).writeCertificates(certificates.map(({ pem }) => pem));
  await router.writeFiles(layout, 'first', [table]);
  await router.start('first');
  await new SharedStickTables(router.runtime).declareKnown();
});
after(() => resources.disposeAsync());

function get(host: string, path: string, more: Ask = {}): Promise<Answer> {
  return ask(router.port, { ...more, path, headers: { host, ...more.headers } });
}

async function served(host: string, path: string, more: Ask = {}): Promise<string> {
  const { status, body, headers } = await get(host, path, more);
  return status === 200 ? body : `${status} ${headers.location ?? body.trim()}`;
}

async function statuses(clients: readonly string[], host: string, path: string): Promise<number[]> {
  const found: number[] = [];
  for (const client of clients)
    found.push((await get(host, path, { headers: { 'x-forwarded-for': client } })).status);
  return found;
}

test('HAProxy has no complaint about the configuration, and shows only services as backends', async () => {
  // HAProxy 3.4 also warns that the tests run as root.
  const log = router.log.replaceAll(/.*HAProxy was started as (the )?root.*/g, '');
  assert.doesNotMatch(log, /\[(WARNING|ALERT)\].*(config|parsing)/);
  const { backends } = await router.router.observe();
  assert.deepEqual(Object.keys(backends).toSorted(), ['api', 'mute', 'rooms', 'web']);
});

test('an exact host comes before a wildcard, and that before a route without a host', async () => {
  assert.equal(await served('blog.example', '/a'), 'web-1 blog.example /a');
  assert.equal(await served('Blog.Example.:8080', '/apis'), 'web-1 Blog.Example.:8080 /apis');
  assert.equal(await served('shop.blog.example', '/cart/1'), 'web-1 shop.blog.example /cart/1');
  assert.equal(await served('shop.blog.example', '/status'), 'api-1 shop.blog.example /status');
  assert.equal(await served('other.example', '/status'), 'web-1 other.example /status');
  for (const host of ['a.b.blog.example', 'xblog.example', 'blogxexample'])
    assert.equal(await served(host, '/'), '404 No service has this host and path.', host);
  const refusal = (await isHaproxyAtLeast('3.0')) ? /^400 / : /^404 No service has this host and path\.$/;
  assert.match(await served('x,blog.example', '/'), refusal);
});

test('HAProxy chooses the same route as the model, whatever the host and the path', async () => {
  const hosts = fc.constantFrom(
    'blog.example',
    'api.example',
    'a.blog.example',
    'shop.blog.example',
    'b.example',
  );
  const paths = fc.array(fc.constantFrom('api', 'apix', 'cart', 'a', ''), { maxLength: 3 });
  const agrees = async (host: string, segments: string[]): Promise<void> => {
    const path = `/${segments.join('/')}`;
    const route = app.routes.find((one) => matches(one, { host, path }));
    assert.equal((await served(host, path)).split(/[- ]/)[0], route?.service ?? '404');
  };
  await fc.assert(fc.property(hosts, paths, agrees), { seed: 1, numRuns: 100 });
});

test('a request for the router itself gets the host routes by path, or names its host', async () => {
  for (const own of ['127.0.0.1:8080', '[::1]:80', 'localhost', 'blog-router'])
    assert.equal(await served(own, '/cart'), `web-1 ${own} /cart`);
  assert.match(
    await served('blog-router', '/'),
    /^404 .* api\.example, blog\.example and .*X-Forwarded-Host/,
  );
  const headers = { 'x-forwarded-host': 'api.example' };
  assert.equal(await served('blog-router', '/', { headers }), 'api-1 api.example /');
  assert.equal(await served('blog.example', '/', { headers }), 'web-1 blog.example /');
});

test('a stripped prefix leaves the rest of the path and the query as they were', async () => {
  const headers = { 'x-forwarded-prefix': '/forged' };
  assert.equal(await served('blog.example', '/api'), 'api-1 blog.example / /api');
  assert.equal(await served('blog.example', '/api?a=/b'), 'api-1 blog.example /?a=/b /api');
  assert.equal(
    await served('blog.example', '/api/api/%2F?a', { headers }),
    'api-1 blog.example /api/%2F?a /api',
  );
  assert.equal(await served('api.example', '/api/a'), 'api-1 api.example /api/a');
});

test('a path key is read before the prefix is stripped, and its session is sticky', async () => {
  for (const room of ['a', 'b', 'c', 'd']) {
    const owner = ownerOfSlot(table, slotOf(room));
    assert.equal(await served('blog.example', `/rooms/${room}/x`), `${owner} blog.example /${room}/x /rooms`);
    assert.equal(await router.router.pinOf('rooms', room), owner);
  }
});

test('a redirect keeps the rest of the path and the query, and never leads to a host from the path', async () => {
  assert.equal(await served('www.blog.example', '/'), '301 https://blog.example');
  assert.equal(await served('www.blog.example', '/a/b?c=%20'), '301 https://blog.example/a/b?c=%20');
  assert.equal(await served('blog.example', '/old?a'), '302 /new%20s?a');
  assert.equal(await served('blog.example', '/old/'), '302 /new%20s/');
  assert.equal(await served('blog.example', '/older'), 'web-1 blog.example /older');
  assert.equal(await served('blog.example', '/en'), '302 /');
  for (const path of ['/en/other.example', '/en//other.example', '/en/\\other.example'])
    assert.equal(await served('blog.example', path), '302 /other.example');
});

test('each client has its own limit, by the address that a trusted proxy reports', async () => {
  const of = (...clients: string[]): Promise<number[]> => statuses(clients, 'b.example', '/status');
  const sessions = await new SharedStickTables(router.runtime).count();
  assert.deepEqual(await of('10.0.0.1', '10.0.0.1', '10.0.0.1', '10.0.0.1'), [200, 200, 200, 429]);
  assert.deepEqual(await of('10.0.0.2', '10.0.0.3, 10.0.0.1', '::ffff:10.0.0.1'), [200, 429, 429]);
  assert.deepEqual(
    await of('fd00::1', 'fd00::2', 'fd00::3', 'fd00::4', 'fd00:1::1'),
    [200, 200, 200, 429, 200],
  );
  assert.deepEqual(await of('10.9.0.1', '10.9.0.1', '10.9.0.1', '10.9.0.1'), [200, 200, 200, 200]);
  const { headers } = await get('b.example', '/status', { headers: { 'x-forwarded-for': '10.0.0.1' } });
  assert.equal(headers['retry-after'], '3600');
  assert.equal(await new SharedStickTables(router.runtime).count(), sessions, 'counters are not sessions');
});

test('no spelling of a path or a host escapes its limit', async () => {
  const client = ['10.0.1.1'];
  assert.deepEqual(await statuses([...client, ...client], 'blog.example', '/login'), [200, 200]);
  for (const path of [
    '/login/',
    '//login',
    '/LOGIN',
    '/%6cogin?a',
    '/login%2F',
    '/%6cogin/%zz',
    '/%6cogin/%00',
    `/%6cogin/${'%61'.repeat(10_000)}`,
  ])
    assert.deepEqual(await statuses(client, 'blog.example', path), [429], path);
  assert.deepEqual(await statuses(client, 'blog.example', '/a/%2e./login'), [400]);
  assert.deepEqual(await statuses(client, 'localhost', '/login'), [429]);
  assert.deepEqual(await statuses(client, 'blog.example', '/logins'), [200]);
  assert.deepEqual(await statuses(client, 'api.example', '/login'), [200]);
});

test('rejected requests do not count, so a client that keeps trying is admitted again', async () => {
  const status = async (): Promise<unknown> => (await statuses(['10.0.2.1'], 'blog.example', '/quick'))[0];
  await eventually('it is rejected', async () => (await status()) === 429);
  await eventually('it is admitted', async () => (await status()) === 200);
});

test('each host gets its certificate, and renewing one leaves the others alone', async () => {
  const shown = (): Promise<string[]> =>
    Promise.all(
      ['b.example', 'blog.example', 'a.blog.example'].map((name) => shownCertificate(HOST, tlsPort, name)),
    );
  assert.deepEqual(await shown(), ['first', 'blog', 'tenants']);
  const { pem } = await makeCertificate('renewed', { names: 'DNS:blog.example' });
  await renewCertificate(
    { files: new RouterFiles(router.folder), haproxy: router.router },
    { index: 1, pem },
  );
  assert.deepEqual(await shown(), ['first', 'renewed', 'tenants']);
});

test('smoke tests and virtual users reach the routes of each host', async () => {
  const url = `http://${HOST}:${router.port}`;
  const request = { method: 'GET', path: '/old', headers: { Host: 'blog.example' }, status: 302 };
  assert.equal((await sendSmokeRequest(url, request, AbortSignal.timeout(10_000))).found, '302');
  const routes = app.routes.filter(({ host }) => host !== undefined);
  const { steps } = await answeredScenario(defaultScenario({ ...app, routes }), url);
  assert.deepEqual(
    steps.map(({ name }) => name),
    routes.map(({ host, path }) => `GET ${host}${path}`),
  );
});

test('an instance that speaks no HTTP passes a TCP check', async () => {
  await eventually('it is checked', async () =>
    /^mute,mute-1,.*,UP,.*L4OK/m.test(await router.runtime.ask('show stat')),
  );
});

test('a request that the previous worker forwards is routed and stripped once', async () => {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  resources.defer(() => agent.destroy());
  const more = { agent, headers: { 'x-forwarded-host': 'blog.example' } };
  const expected = 'api-1 blog.example /api/a /api';
  assert.equal(await served('blog-router', '/api/api/a', more), expected);
  const worker = Number(/^Pid: (\d+)$/m.exec(await router.runtime.ask('show info'))?.[1]);
  await router.writeFiles(layout, 'second', [table]);
  await router.reload('second');
  await eventually('the previous worker is stopping', () =>
    router.log.includes(`(${worker}) : Proxy holdfast_in stopped`),
  );
  assert.equal(await served('blog-router', '/api/api/a', more), expected);
  assert.match(
    await router.runtime.ask('show stat'),
    /^api,api-1,0,0,\d+,1,,1,/m,
    'the new worker has served it',
  );
});
