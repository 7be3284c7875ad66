/** A browser that comes back from another site keeps its session on a real HAProxy. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { HOST, TestInstance, TestRouter } from './haproxy.ts';
import { ask } from './load.ts';

const resources = new AsyncDisposableStack();
const NAMES = ['one', 'two', 'three'];
let port = 0;

/** An instance responds with its name and the user's key. At `/login` it sets a cookie of its own with the attributes in the query. */
before(async () => {
  const instances = await Promise.all(NAMES.map((name) => new TestInstance(name).start()));
  for (const instance of instances) {
    resources.defer(() => instance.crash());
    instance.answer = ({ url = '', headers }, response) => {
      if (url.startsWith('/login?'))
        response.setHeader('set-cookie', `sid=${crypto.randomUUID()}; ${url.slice('/login?'.length)}`);
      if (url === '/logout') response.setHeader('set-cookie', 'sid=; Max-Age=0');
      response.end(`${instance.name} ${/(?:^|; )sid=([^;]*)/.exec(headers.cookie ?? '')?.[1]}`);
    };
  }
  const router = await TestRouter.create();
  resources.defer(() => router.close());
  const servers = instances.map(
    ({ name, port }, index) => ({ name, id: index + 1, host: HOST, port, state: 'ready' }) as const,
  );
  const stateful = { key: { kind: 'cookie', name: 'sid', assign: true }, idleMs: 600_000 } as const;
  await router.writeFiles(
    {
      routes: [{ path: '/', service: 'web' }],
      backends: [{ service: 'web', readyPath: '/ready', servers, stateful }],
    },
    'first',
    [steadyTable(undefined, 'web', equallyWeighted(NAMES))],
  );
  await router.start('first');
  port = router.port;
});
after(() => resources.disposeAsync());

/** Follows the rules of `SameSite` for top-level navigations. Over plain HTTP, a browser sends no Sec-Fetch-Site. */
function browser({ isSecure = true } = {}) {
  const jar = new Map<string, string>();
  return async (method: string, path: string, site: 'same-origin' | 'cross-site') => {
    const allowed = method === 'GET' ? /SameSite=(None|Lax)/ : /SameSite=None/;
    const sent = [...jar.values()].filter((line) => site === 'same-origin' || allowed.test(line));
    const headers = {
      accept: 'text/html',
      ...(isSecure && { 'sec-fetch-site': site }),
      ...(method === 'POST' && {
        origin: site === 'cross-site' ? 'https://bank.example' : 'http://shop.example',
      }),
      ...(sent.length > 0 && { cookie: sent.map((line) => line.split(';')[0]).join('; ') }),
    };
    const answer = await ask(port, { method, path, headers });
    for (const line of answer.headers['set-cookie'] ?? []) {
      const [name = ''] = line.split('=');
      if (line.includes('Max-Age=0')) jar.delete(name);
      else jar.set(name, line);
    }
    const [instance, key] = answer.body.split(' ');
    return { instance, key };
  };
}

/** With three instances, so many browsers do not all reach their own by chance. */
const BROWSERS = Array.from({ length: 15 });

test("a POST from another site reaches the user's instance without their key, and they keep their session", async () => {
  for (const _ of BROWSERS) {
    const navigate = browser();
    const own = await navigate('GET', '/', 'same-origin');
    const back = await navigate('POST', '/return', 'cross-site');
    assert.equal(back.instance, own.instance);
    assert.notEqual(back.key, own.key, 'SameSite still protects against forged requests');
    assert.deepEqual(await navigate('GET', '/cart', 'cross-site'), own);
    await navigate('GET', '/logout', 'same-origin');
    assert.notEqual((await navigate('GET', '/', 'same-origin')).key, back.key);
  }
});

test("the service's own cookie survives a POST and a link from another site, also if it is strict", async () => {
  for (const _ of BROWSERS) {
    const navigate = browser();
    await navigate('GET', '/login?SameSite=Strict', 'same-origin');
    const own = await navigate('GET', '/', 'same-origin');
    for (const method of ['POST', 'GET'])
      assert.equal((await navigate(method, '/return', 'cross-site')).instance, own.instance);
    assert.deepEqual(await navigate('GET', '/', 'same-origin'), own);
  }
});

test('a session survives over plain HTTP too', async () => {
  const navigate = browser({ isSecure: false });
  const own = await navigate('GET', '/', 'same-origin');
  await navigate('POST', '/return', 'cross-site');
  assert.deepEqual(await navigate('GET', '/', 'cross-site'), own);
});

test('a new user who arrives from another site keeps the session that begins there', async () => {
  for (const isSecure of [true, false])
    for (const method of ['POST', 'GET']) {
      const navigate = browser({ isSecure });
      const first = await navigate(method, '/', 'cross-site');
      assert.deepEqual(await navigate('GET', '/', 'cross-site'), first);
      assert.deepEqual(await navigate('POST', '/', 'same-origin'), first);
      assert.deepEqual(await navigate('GET', '/', 'same-origin'), first);
    }
});
