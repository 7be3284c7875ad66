/** What the router does about failing instances, crowds of visitors and its own limits. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import type { UserKey } from '@holdfast/sessions/protocol';
import type { BackendSpec } from '../src/router/config/router-spec.ts';
import type { RouterReport } from '../src/router/router-report.ts';
import { routerMetrics } from '../src/router/runtime/router-metrics.ts';
import { sessionTables } from '../src/router/runtime/runtime-replies.ts';
import { TrafficGuard } from '../src/router/runtime/traffic-guard.ts';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { eventually, HOST, TestInstance, TestRouter, type ConfigChange } from './haproxy.ts';
import { ask, askAs, type Ask } from './load.ts';

let resources = new AsyncDisposableStack();
afterEach(async () => {
  await resources.disposeAsync();
  resources = new AsyncDisposableStack();
});

const HEADER: UserKey = { kind: 'header', name: 'x-user' };
const COOKIE: UserKey = { kind: 'cookie', name: 'sid', assign: true };
const sticky = (key: UserKey): Partial<BackendSpec> => ({ stateful: { key, idleMs: 600_000 } });
const smallTable: ConfigChange = (config) => config.replace(/ size \d+k expire /, ' size 20 expire ');

/** A router with the instances `web-1` and `web-2`, whose guard has a clock that only `look` moves. */
async function start(backend: Partial<BackendSpec> = {}, change?: ConfigChange) {
  const one = await new TestInstance('web-1').start();
  const two = await new TestInstance('web-2').start();
  for (const instance of [one, two]) resources.defer(() => instance.crash());
  const router = await TestRouter.create();
  resources.defer(() => router.close());
  if (change !== undefined) router.change = change;
  const servers = [one, two].map(
    ({ name, port }, n) => ({ name, id: n + 1, host: HOST, port, state: 'ready' }) as const,
  );
  const backends = [{ service: 'web', readyPath: '/ready', servers, ...backend }];
  const table = steadyTable(undefined, 'web', equallyWeighted(['web-1', 'web-2']));
  const write = (generation: string): Promise<void> =>
    router.writeFiles({ routes: [{ path: '/', service: 'web' }], backends }, generation, [table]);
  await write('first');
  await router.start('first');
  let now = 0;
  const guard = new TrafficGuard(router.runtime, () => now);
  const look = async (later = 2_000): Promise<RouterReport> => {
    now += later;
    return guard.look(await router.router.observe());
  };
  await look();
  /** Sends 60 requests in turn, and returns how many have failed. */
  const send = async (request = (_n: number): Ask => ({})): Promise<number> => {
    let failed = 0;
    for (let n = 0; n < 60; n += 1)
      if ((await askAs(router.port, `user-${n}`, request(n))).status !== 200) failed += 1;
    return failed;
  };
  const twoWindows = async (request?: (n: number) => Ask): Promise<RouterReport> => {
    await send(request);
    assert.deepEqual((await look()).failing, {}, 'one window is not enough');
    await send(request);
    return look();
  };
  return { one, two, router, guard, write, look, send, twoWindows };
}

const FAILURES: Record<string, TestInstance['answer']> = {
  'responds with 500': (_, response) => response.writeHead(500).end(),
  'closes its connections': (request) => request.socket.destroy(),
};

for (const [how, answer] of Object.entries(FAILURES))
  test(`an instance that ${how} gets no requests for a while, also after a reload, and returns by itself`, async () => {
    const { two, router, write, look, send, twoWindows } = await start();
    const post = (): Ask => ({ method: 'POST' });
    two.answer = answer;
    assert.match((await twoWindows(post)).failing['web-2'] ?? '', /gets none/);
    assert.equal(await send(post), 0);
    await write('second');
    await router.reload('second');
    await look();
    assert.equal(await send(post), 0);
    let served = 0;
    two.answer = (_, response) => response.end(String((served += 1)));
    await look(15_000);
    await send();
    assert.deepEqual((await look()).failing, {});
    served = 0;
    await send();
    assert.equal(served, 30);
  });

test('an ejected instance that was added at runtime returns when it is the last one, and when the guard ends', async () => {
  const { two, router, guard, look, send, twoWindows } = await start();
  await router.router.removeServer('web', 'web-2', 0);
  await router.router.addServer('web', { name: 'web-2', id: 3, host: HOST, port: two.port, stateful: false });
  await eventually('it is up', async () =>
    ((await router.router.observe()).backends['web']?.servers ?? []).every(({ up }) => up),
  );
  await look();
  two.answer = (_, response) => response.writeHead(500).end();
  await twoWindows();
  assert.equal(await send(), 0);
  await guard.release(() => router.router.observe());
  assert.ok((await send()) > 0);
  await look();
  await send();
  assert.match((await look()).failing['web-2'] ?? '', /gets none/);
  await router.router.drainServer('web', 'web-1');
  await look();
  assert.equal((await ask(router.port, {})).status, 500);
});

test('a broken URL ejects nothing, even if round robin sends all of its requests to one instance', async () => {
  const { one, two, twoWindows } = await start();
  for (const instance of [one, two])
    instance.answer = ({ url }, response) => response.writeHead(url === '/broken' ? 500 : 200).end();
  assert.deepEqual((await twoWindows((n) => ({ path: n % 2 === 0 ? '/' : '/broken' }))).failing, {});
});

test('a failing canary keeps its requests, so that it can be judged', async () => {
  const canary = { instances: ['web-2'], share: 50, id: 'c', token: 't', userHeader: 'x-user' };
  const { two, send, twoWindows } = await start({ split: { balanced: ['web-1'], canary } });
  two.answer = (_, response) => response.writeHead(500).end();
  const failed = await send();
  assert.ok(failed > 0);
  assert.deepEqual((await twoWindows()).failing, {});
  assert.equal(await send(), failed);
});

test('a failing instance of a stateful service is reported, and keeps its users', async () => {
  const { two, send, twoWindows } = await start(sticky(HEADER));
  two.answer = (_, response) => response.writeHead(500).end();
  const failed = await send();
  assert.match((await twoWindows()).failing['web-2'] ?? '', /succeed$/);
  assert.equal(await send(), failed);
});

const newCookie = (): string => `sid=${randomUUID()}`;
const COOKIE_HABITS: Record<string, (sent: string, isLogin: boolean) => Record<string, string>> = {
  'replaces the cookie at login': (_, isLogin) => (isLogin ? { 'set-cookie': newCookie() } : {}),
  'repeats the cookie in every response': (sent) => ({ 'set-cookie': sent }),
  'sets a new cookie in every response': () => ({ 'set-cookie': newCookie() }),
  'ends the session of each cookie that it replaces': () => ({
    'set-cookie': newCookie(),
    'holdfast-session': 'ended',
  }),
};

for (const [habit, headersOf] of Object.entries(COOKIE_HABITS))
  test(`a crawler displaces no user who has just logged in to a service that ${habit}`, async () => {
    const { one, two, router, look } = await start(sticky(COOKIE), smallTable);
    for (const instance of [one, two])
      instance.answer = ({ url, headers }, response) =>
        response.writeHead(200, headersOf(headers.cookie ?? '', url === '/login')).end(instance.name);
    const visit = async (path: string, cookie?: string) => {
      const { headers, body } = await ask(router.port, {
        path,
        headers: cookie === undefined ? {} : { cookie },
      });
      return { cookie: headers['set-cookie']?.[0]?.split(';')[0] ?? '', body };
    };
    const user = await visit('/login', (await visit('/')).cookie);
    for (let n = 0; n < 60; n += 1) {
      await visit('/');
      assert.deepEqual((await look()).warnings, []);
    }
    assert.equal(await router.router.pinOf('web', user.cookie.slice('sid='.length)), user.body);
  });

test('a table keeps recent visitors while it has room, drops them before users, and is reported when users fill it', async () => {
  const { router, look } = await start(sticky(HEADER), smallTable);
  const visit = async (prefix: string, count: number, times: number): Promise<readonly string[]> => {
    for (let n = 0; n < count * times; n += 1) await askAs(router.port, `${prefix}-${n % count}`);
    return (await look()).warnings;
  };
  const used = async (): Promise<number | undefined> =>
    sessionTables(await router.runtime.ask('show table'))[0]?.used;
  await visit('user', 2, 2);
  await visit('visitor', 13, 1);
  assert.equal(await used(), 15);
  assert.deepEqual(await visit('crawler', 4, 1), []);
  assert.equal(await used(), 2);
  assert.match(String(await visit('user', 19, 2)), /over 90 % of the 20 entries in the stick table of web/);
  assert.match(String(await visit('user', 20, 2)), /all the 20 entries/);
});

test('the connection limit is reported before it is reached and while it is, and its metrics can still be read', async () => {
  const { router, look } = await start({}, (config) =>
    config.replace('global\n', 'global\n  maxconn 20\n').replace('http-request 10s', 'http-request 10m'),
  );
  const open = async (count: number, warning: RegExp): Promise<string> => {
    for (let n = 0; n < count; n += 1) {
      const socket = connect(router.port, HOST).on('error', () => undefined);
      resources.defer(() => void socket.destroy());
      await once(socket, 'connect');
    }
    await eventually(String(warning), async () => warning.test(String((await look()).warnings)));
    return routerMetrics(join(router.folder, 'runtime.sock'));
  };
  assert.match(await open(17, /over 80 % of its 20 connections/), /^haproxy_process_max_connections 20$/m);
  const metrics = await open(5, /all its 20 connections/);
  assert.match(metrics, /^haproxy_process_current_connections 20$/m);
  assert.match(metrics, /^haproxy_process_max_connections 20$/m);
});
