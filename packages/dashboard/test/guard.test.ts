/** The dashboard's guard, through its real HTTP server over a fake application. */
import assert from 'node:assert/strict';
import { after, before, describe, it, mock } from 'node:test';
import { Hono } from 'hono';
import { request } from 'undici';
import { Guard } from '../src/guard.ts';
import type { Dashboard } from '../src/server.ts';
import { FakeApplication } from './fake-application.ts';

type Headers = Readonly<Record<string, string>>;
/** Sends a request, and returns the status of its response. */
type Send = (url: URL, method: string, headers: Headers) => Promise<number>;

const RESTART = { kind: 'restart', service: 'web' };
/** Every route accepts this body, so that only the guard can be the reason for a refusal. */
const BODY = { ...RESTART, key: 'alice', action: RESTART, shown: 'Restart web' };

async function send(url: URL, method: string, headers: Headers, body: object = BODY): Promise<number> {
  const response = await request(url, {
    method,
    headers,
    body: method === 'GET' ? null : JSON.stringify(body),
  });
  await response.body.dump();
  return response.statusCode;
}

/** Opens a link, and returns the headers of the page's later requests. */
async function admit(link: string): Promise<{ cookie: string; origin: string }> {
  const response = await fetch(link);
  await response.body?.cancel();
  assert.equal(response.status, 200);
  const [cookie = ''] = (response.headers.get('set-cookie') ?? '').split(';');
  return { cookie, origin: new URL(link).origin };
}

/** Returns every route that the app has registered, so that a new one is tested without a change here. */
function routesOf(app: Hono, link: string): { method: string; url: URL }[] {
  return app.routes.map(({ method, path }) => ({
    method: method === 'ALL' ? 'POST' : method,
    url: new URL(path.replace(/:\w+|\*/, 'main.js'), link),
  }));
}

/** Lists the requests that the guard must refuse, and does not. `cookie` is that of an admitted browser. */
async function leaksOf(app: Hono, link: string, cookie: string, via: Send): Promise<string[]> {
  const { host, origin, port } = new URL(link);
  const foreignHost = `other.example:${port}`;
  const cases: readonly (readonly [name: string, status: number, headers: Headers, query?: string])[] = [
    ['no cookie', 401, { origin }],
    ['a wrong token', 401, { origin }, '?token=wrong'],
    ['an empty token', 401, { origin }, '?token='],
    ['a used token', 401, { origin }, new URL(link).search],
    ['a wrong cookie', 401, { origin, cookie: `${cookie}x` }],
    ['an empty cookie', 401, { origin, cookie: cookie.replace(/=.*/, '=') }],
    ['a foreign Host', 403, { cookie, host: foreignHost }],
    ['a foreign Host with its Origin', 403, { cookie, host: foreignHost, origin: `http://${foreignHost}` }],
    ['a foreign Origin', 403, { cookie, origin: 'http://other.example' }],
    ['the Origin of another port', 403, { cookie, origin: 'http://127.0.0.1:1' }],
    ['an opaque Origin', 403, { cookie, origin: 'null' }],
  ];
  const leaks: string[] = [];
  for (const { method, url } of routesOf(app, link)) {
    const own = method === 'GET' ? cases : [...cases, ['no Origin', 403, { cookie }] as const];
    for (const [name, status, headers, query = ''] of own)
      if ((await via(new URL(query, url), method, { host, ...headers })) !== status)
        leaks.push(`${method} ${url.pathname} with ${name}`);
  }
  return leaks;
}

describe('the dashboard', () => {
  const fake = new FakeApplication();
  let dashboard: Dashboard;
  let app: Hono;
  let own: Awaited<ReturnType<typeof admit>>;
  const at = (path: string): URL => new URL(path, dashboard.link);
  const newestLink = (): string => fake.links.at(-1) ?? assert.fail('no new link');

  before(async () => {
    // The server keeps its app to itself, which is the receiver of the call that mounts the API.
    const route = mock.method(Hono.prototype, 'route');
    dashboard = await fake.serve({ allowsActions: true });
    app = route.mock.calls.at(-1)?.this as Hono;
    route.mock.restore();
    own = await admit(dashboard.link);
  });
  after(() => dashboard[Symbol.asyncDispose]());

  it('refuses every route without its cookie, and from another host or origin', async () => {
    assert.deepEqual(await leaksOf(app, dashboard.link, own.cookie, send), []);
    assert.deepEqual([fake.polls, fake.changes, fake.links.length], [0, [], 1]);
  });

  it('serves the same routes to the browser that has opened the link', async () => {
    const paths: string[] = [];
    for (const { method, url } of routesOf(app, dashboard.link))
      if ((await send(url, method, own)) === 200) paths.push(url.pathname.replace(/^\/[^/]+/, ''));
    for (const path of ['/', '/main.js', '/api/snapshot', '/api/logs', '/api/explain', '/api/actions/run'])
      assert.ok(paths.includes(path), path);
    assert.deepEqual(fake.changes.splice(0), ['web']);
  });

  it('accepts a token only on its page and from its own origin, and only once', async () => {
    const link = new URL(newestLink());
    assert.equal(await send(at(`api/snapshot${link.search}`), 'GET', {}), 401);
    assert.equal(await send(link, 'GET', { origin: 'http://other.example' }), 403);
    assert.equal(await send(link, 'GET', {}), 200);
    assert.equal(await send(link, 'GET', {}), 401);
  });

  it('keeps its cookie from scripts, other sites and other paths, and allows no inline script', async () => {
    const { headers, body } = await fetch(newestLink());
    await body?.cancel();
    assert.match(headers.get('set-cookie') ?? '', /; Path=\/[\w-]{12}\/; HttpOnly; SameSite=Strict$/);
    assert.match(
      headers.get('content-security-policy') ?? '',
      /^default-src 'none'; script-src 'self'; style-src 'self';/,
    );
  });

  it('runs an action only as it was shown', async () => {
    const scale = (count: unknown, shown: string): Promise<number> =>
      send(at('api/actions/run'), 'POST', own, { action: { kind: 'scale', service: 'web', count }, shown });
    assert.equal(await scale(4, 'Scale web from 5 to 4 instances'), 400);
    assert.equal(await scale('many', ''), 400);
    assert.equal(await scale(4, 'Scale web from 3 to 4 instances'), 200);
    assert.deepEqual(fake.changes.splice(0), [{ web: 4 }]);
  });

  it('changes nothing without --actions, and does not accept the cookie of another dashboard', async () => {
    await using readOnly = await fake.serve();
    const admitted = await admit(readOnly.link);
    for (const path of ['api/actions/preview', 'api/actions/run'])
      assert.equal(await send(new URL(path, readOnly.link), 'POST', admitted), 403);
    assert.equal(await send(new URL('api/snapshot', readOnly.link), 'GET', { cookie: own.cookie }), 401);
    assert.deepEqual(fake.changes, []);
  });

  it('says when its port is in use', async () => {
    await assert.rejects(fake.serve({ port: Number(at('.').port) }), /is in use; choose another --port/);
  });
});

it('finds a route that is registered before the guard', async () => {
  const guard = new Guard(8080, () => undefined);
  const { link } = guard;
  const app = new Hono()
    .get('/early', (c) => c.text('open'))
    .use(guard.middleware)
    .get(guard.path, (c) => c.text('page'));
  const { headers } = await app.request(link, { headers: { host: new URL(link).host } });
  const [cookie = ''] = (headers.get('set-cookie') ?? '').split(';');
  const leaks = await leaksOf(
    app,
    link,
    cookie,
    async (url, method, headers) => (await app.request(url, { method, headers })).status,
  );
  assert.deepEqual(new Set(leaks.map((leak) => leak.replace(/ with .*/, ''))), new Set(['GET /early']));
});
