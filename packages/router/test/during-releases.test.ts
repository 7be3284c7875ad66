/** A real HAProxy finds a page's assets on either version, and tells which requests a drain should wait for. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type ClientRequest } from 'node:http';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { BackendSpec } from '../src/router/config/router-spec.ts';
import { addCounts } from '../src/router/runtime/counters-schema.ts';
import { TrafficMeter } from '../src/router/runtime/traffic-meter.ts';
import { RequestProgress } from '../src/router/runtime/request-progress.ts';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { eventually, HOST, isHaproxyAtLeast, TestInstance, TestRouter, type Layout } from './haproxy.ts';
import { ask, type Answer } from './load.ts';

const resources = new AsyncDisposableStack();
const NAMES = ['old-1', 'old-2', 'old-3', 'new-1'];
const VERSIONS = { web: ['new-1', 'old-1'], login: ['new-1', 'old-1'] };
const table = steadyTable(undefined, 'login', equallyWeighted(['old-1']));
let router: TestRouter;
let layout: Layout;
/** The instance and the URL of each request. */
let seen: string[] = [];

/** Each version has only its own assets. The query says how it responds to the others. */
function serveAssets(instance: TestInstance): void {
  const version = instance.name.replace(/-\d$/, '');
  instance.upgrade = (socket) =>
    socket.on('error', () => undefined).write('HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n');
  instance.answer = (incoming, response) => {
    const { pathname, searchParams } = new URL(incoming.url ?? '', 'http://router');
    seen.push(`${instance.name} ${incoming.url}`);
    if (pathname === '/events')
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n\n');
    else if (pathname === '/slow') incoming.resume();
    else if (pathname === '/whose') response.end(instance.name);
    else if (pathname.startsWith(`/assets/${version}`))
      response.writeHead(200, { 'content-type': 'text/javascript', 'set-cookie': 'sid=stranger' }).end(
        `${version} ${Object.keys(incoming.headers)
          .filter((name) => name.startsWith('holdfast'))
          .join()}${incoming.headers.host}`,
      );
    else
      response
        .writeHead(Number(searchParams.get('miss') ?? 404), { 'content-type': 'text/html', location: '/' })
        .end('own page');
  };
}

before(async () => {
  const instances = await Promise.all(NAMES.map((name) => new TestInstance(name).start()));
  for (const instance of instances) {
    resources.defer(() => instance.crash());
    serveAssets(instance);
  }
  router = await TestRouter.create();
  resources.defer(() => router.close());
  const servers = instances.map(
    ({ name, port }, index) => ({ name, id: index + 1, host: HOST, port, state: 'ready' }) as const,
  );
  const key = { kind: 'cookie', name: 'sid', assign: true } as const;
  const backends: BackendSpec[] = [
    { service: 'web', readyPath: '/ready', servers },
    { service: 'login', readyPath: '/ready', servers, stateful: { key, idleMs: 600_000 } },
    { service: 'single', readyPath: '/ready', servers: servers.slice(0, 1) },
  ];
  const routes = [
    { host: 'login.example', path: '/', service: 'login' },
    { path: '/single', service: 'single', stripPrefix: true },
    { path: '/prefixed', service: 'web', stripPrefix: true },
    { path: '/', service: 'web' },
  ] as const;
  layout = { routes, backends };
  await router.writeFiles(layout, 'first', [table]);
  await router.start('first');
});
after(() => resources.disposeAsync());

async function repeated(path: string, headers = {}): Promise<Set<string>> {
  const answers = await Promise.all(
    Array.from({ length: 24 }, () => ask(router.port, { path, headers: { host: 'shop', ...headers } })),
  );
  return new Set(answers.map(({ status, body }) => `${status} ${body}`));
}

async function inRelease(body: () => Promise<void>): Promise<void> {
  await router.router.setVersions(VERSIONS);
  assert.deepEqual((await router.router.observe()).versions, VERSIONS);
  seen = [];
  await body().finally(() => router.router.setVersions({}));
}

test('between releases, a missing asset costs one request', async () => {
  assert.deepEqual(await repeated('/assets/new.js'), new Set(['200 new shop', '404 own page']));
  assert.equal(seen.length, 24);
  assert.equal((await router.router.observe()).versions, undefined);
});

test('in a release, the assets of both versions are found without cookies, however a version says that it lacks one', () =>
  inRelease(async () => {
    for (const version of ['old', 'new']) {
      const found = new Set([`200 ${version} shop`]);
      for (const miss of [404, 403, 410, 200, 302])
        assert.deepEqual(await repeated(`/assets/${version}.js?miss=${miss}`), found, `${miss}`);
      assert.deepEqual(await repeated(`/prefixed/assets/${version}.woff2`), found);
      assert.deepEqual(await repeated(`/assets/${version}`, { 'sec-fetch-dest': 'style' }), found);
    }
  }));

test("an asset that no version has gets the service's own response", () =>
  inRelease(async () => {
    assert.deepEqual(await repeated('/assets/gone.js'), new Set(['404 own page']));
    assert.deepEqual(await repeated('/assets/gone.js?miss=200'), new Set(['200 own page']));
    assert.deepEqual(await repeated('/single/assets/new.js?miss=403'), new Set(['403 own page']));
  }));

test('the counters show the responses that users got, and not the misses', () =>
  inRelease(async () => {
    const meter = new TrafficMeter(join(router.folder, 'runtime.sock'));
    const counts = async () => (await meter.totals()).services['web'] ?? assert.fail();
    const earlier = await counts();
    for (const path of ['/assets/new.js', '/assets/new.js?miss=200', '/assets/gone.js']) await repeated(path);
    const expected = { responses: 72, errors: 0, rejected: 24, pages: 0 };
    await eventually('all have ended', async () => addCounts(await counts(), earlier, -1).responses >= 72);
    assert.deepEqual(addCounts(await counts(), earlier, -1), expected);
  }));

test('pages, calls, writes, errors and redirected images are sent once', () =>
  inRelease(async () => {
    const requests = [
      { path: '/assets/gone.js', headers: { 'sec-fetch-dest': 'document' } },
      { path: '/api/gone', headers: { 'sec-fetch-dest': 'empty' } },
      { path: '/assets/gone.js', method: 'POST' },
      { path: '/assets/gone.js?miss=500' },
      { path: '/assets/gone.png?miss=302' },
    ];
    for (const one of requests) await ask(router.port, one);
    assert.equal(seen.length, requests.length, seen.join('\n'));
  }));

test('a draining instance still has its assets, and gets nothing else', () =>
  inRelease(async () => {
    await router.router.drainServer('web', 'new-1');
    assert.deepEqual(await repeated('/assets/new.js'), new Set(['200 new shop']));
    assert.ok(!(await repeated('/whose')).has('200 new-1'));
    await router.router.readyServer('web', 'new-1');
  }));

test("an asset from another version changes neither a user's instance nor their cookie", () =>
  inRelease(async () => {
    const get = (path: string, cookie: string): Promise<Answer> =>
      ask(router.port, { path, headers: { 'x-forwarded-host': 'login.example', cookie } });
    const asset = await get('/assets/new.js', 'sid=ann');
    assert.deepEqual([asset.body, asset.headers['set-cookie']], ['new login.example', undefined]);
    assert.equal((await get('/whose', 'sid=ann')).body, 'old-1');
    assert.equal(await router.router.pinCount('login', NAMES.indexOf('new-1') + 1), 0);
  }));

test('a drain waits for uploads and responses that make progress, also from before a reload', async () => {
  let now = 0;
  const progress = new RequestProgress(router.runtime, () => now);
  const count = (): Promise<number> => progress.count('single', 'old-1');
  const open = (path: string, options = {}): ClientRequest => {
    const outgoing = request({
      host: HOST,
      port: router.port,
      path: `/single${path}`,
      agent: false,
      ...options,
    });
    resources.defer(() => void outgoing.destroy());
    return outgoing.on('error', () => undefined);
  };
  await once(open('/events').end(), 'response');
  const [, socket] = await once(
    open('/', { headers: { connection: 'upgrade', upgrade: 'x' } }).end(),
    'upgrade',
  );
  resources.defer(() => void socket.destroy());
  assert.equal(await count(), 0, 'an event stream and a WebSocket have no end');

  const upload = open('/slow', { method: 'PUT' });
  upload.write('a');
  open('/slow').end();
  await eventually('both count', async () => (await count()) === 2);
  await router.writeFiles(layout, 'second', [table]);
  await router.reload('second');
  await eventually('the former worker is asked', async () => (await count()) === 2);

  now = 45_000;
  assert.equal(await count(), 1, 'the upload has stalled, and the other may still get its response');
  now = 90_000;
  assert.equal(await count(), 0);
  upload.write(Buffer.alloc(100_000));
  await eventually('the upload counts again', async () => (await count()) === 1);
});

test('what the removal of an instance cuts off is counted as that, and not as errors', async () => {
  const options = { host: HOST, port: router.port, agent: false };
  const upload = request({ ...options, path: '/single/slow', method: 'PUT' }).on('error', () => undefined);
  upload.write('a');
  const [response] = await once(request({ ...options, path: '/single/events' }).end(), 'response');
  response.on('error', () => undefined);
  const headers = { connection: 'upgrade', upgrade: 'x' };
  const [, socket] = await once(request({ ...options, path: '/single/', headers }).end(), 'upgrade');
  socket.on('error', () => undefined).resume();
  await eventually(
    'all have arrived',
    async () => (await router.router.observe()).backends['single']?.servers[0]?.currentSessions === 3,
  );
  await router.router.removeServer('single', 'old-1', 0);
  const meter = new TrafficMeter(join(router.folder, 'runtime.sock'));
  // HAProxy 2.6 counts a WebSocket as a success, however it ends.
  const expected = (await isHaproxyAtLeast('3.0')) ? 3 : 2;
  const { cut, errors } = (await meter.totals()).services['single'] ?? assert.fail();
  assert.deepEqual({ cut, errors }, { cut: expected, errors: 0 });
});
