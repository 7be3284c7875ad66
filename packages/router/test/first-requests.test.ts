/** A real HAProxy treats a browser's parallel first requests as one user, and explains why it rejects a key. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { UserKey } from '@holdfast/sessions/protocol';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { HOST, TestInstance, TestRouter } from './haproxy.ts';
import { ask, type Answer } from './load.ts';

const KEYS: Readonly<Record<string, UserKey | undefined>> = {
  page: undefined,
  live: { kind: 'cookie', name: 'sid', assign: true },
  cookie: { kind: 'cookie', name: 'own', assign: false },
  header: { kind: 'header', name: 'x-user' },
  query: { kind: 'query', name: 'user' },
  path: { kind: 'path', segment: 2 },
};
const resources = new AsyncDisposableStack();
let port = 0;

/** The instance responds with the cookies that it received, and with the headers given as JSON in `x-answer`. */
before(async () => {
  const instance = await new TestInstance('one').start();
  resources.defer(() => instance.crash());
  instance.answer = ({ headers }, response) =>
    void response.writeHead(200, JSON.parse(String(headers['x-answer'] ?? '{}'))).end(headers.cookie);
  const router = await TestRouter.create();
  resources.defer(() => router.close());
  const servers = [{ name: 'one', id: 1, host: HOST, port: instance.port, state: 'ready' }] as const;
  const backends = Object.entries(KEYS).map(([service, key]) => ({
    service,
    readyPath: '/ready',
    servers,
    ...(key && { stateful: { key, idleMs: 600_000 } }),
  }));
  const routes = backends.map(({ service }) => ({ path: `/${service}`, service }));
  const tables = backends.flatMap(({ service, stateful }) =>
    stateful ? steadyTable(undefined, service, equallyWeighted(['one'])) : [],
  );
  await router.writeFiles({ routes, backends }, 'first', tables);
  await router.start('first');
  port = router.port;
});
after(() => resources.disposeAsync());

const cookiesOf = ({ headers }: Answer): string[] => headers['set-cookie'] ?? [];
const pairOf = (cookie = ''): string => cookie.split(';')[0] ?? '';

test("the parallel first requests of a page are one user, and the next browser's are another", async () => {
  const users = new Set<string>();
  for (const _ of ['one browser', 'another']) {
    const page = await ask(port, { path: '/page', headers: { 'sec-fetch-dest': 'document' } });
    const [reserved = '', ...others] = cookiesOf(page);
    assert.match(reserved, /^holdfast\.sid\.next=[0-9a-f-]{36}; Path=\/; HttpOnly; SameSite=Lax$/);
    assert.deepEqual([others, page.headers['cache-control']], [[], 'private']);
    const headers = { cookie: `a=b; ${pairOf(reserved)}` };
    for (const answer of await Promise.all([1, 2, 3].map(() => ask(port, { path: '/live', headers })))) {
      const [given, removed = ''] = cookiesOf(answer);
      assert.ok(
        answer.body.endsWith(`; ${pairOf(given)}`),
        'the service sees the cookie that the browser gets',
      );
      assert.match(removed, /^holdfast\.sid\.next=; Max-Age=0; Path=\//);
      users.add(pairOf(given));
    }
  }
  assert.equal(users.size, 2);
});

test('a reservation replaces no session, and is only trusted in the form that the router writes', async () => {
  const reserved = pairOf(cookiesOf(await ask(port, { path: '/page' }))[0]);
  const cookie = `${reserved}; sid=ann`;
  const known = await ask(port, { path: '/live', headers: { cookie } });
  assert.deepEqual([known.body, cookiesOf(known).map(pairOf)], [cookie, ['holdfast.sid.next=']]);
  const odd = await ask(port, { path: '/live', headers: { cookie: 'holdfast.sid.next=ann' } });
  assert.match(cookiesOf(odd).map(pairOf).join(), /^sid=[0-9a-f-]{36},holdfast.sid.next=$/);
});

test('nothing is reserved for a browser that needs nothing, with a file, or where a shared cache would keep it', async () => {
  const answering = (headers: object): Record<string, string> => ({ 'x-answer': JSON.stringify(headers) });
  const reserved = pairOf(cookiesOf(await ask(port, { path: '/page' }))[0]);
  for (const [headers, count] of [
    [{ cookie: 'sid=ann' }, 0],
    [{ cookie: reserved }, 0],
    [{ 'sec-fetch-dest': 'empty' }, 0],
    [answering({ 'content-type': 'text/javascript' }), 0],
    [answering({ 'cache-control': 'public, max-age=60' }), 0],
    [answering({ 'cache-control': 'max-age=0, s-maxage=60' }), 0],
    [answering({ expires: 'Fri, 01 Jan 2100 00:00:00 GMT' }), 0],
    [answering({ 'cache-control': 'public, max-age=0' }), 1],
    [answering({ 'cache-control': 'private, max-age=60' }), 1],
  ] as const) {
    const answer = await ask(port, { path: '/page', headers });
    const isPrivate = String(answer.headers['cache-control']).includes('private');
    assert.deepEqual([cookiesOf(answer).length, isPrivate], [count, count === 1], JSON.stringify(headers));
  }
});

test('a 400 names its cause', async () => {
  for (const [path, headers, cause] of [
    ['/header', {}, /header is missing/],
    ['/header', { 'x-user': '' }, /header is empty/],
    ['/header', { 'x-user': ['a', 'b'] as string[] }, /header is there more than once/],
    ['/cookie', {}, /cookie is missing or empty/],
    ['/cookie', { cookie: 'own=""' }, /cookie is missing or empty/],
    ['/live', { cookie: 'sid=a; sid=b' }, /cookie is there more than once.*Path or Domain/],
    ['/query?user=', {}, /parameter is missing or empty/],
    ['/query?user=a&user=b', {}, /parameter is there more than once/],
    ['/query?user=%zz', {}, /percent-encoding is broken/],
    ['/path', {}, /segment, or one before it, is missing/],
    ['/path/a%2Fb', {}, /encoded slash/],
    ['/path/a%', {}, /percent-encoding is broken/],
  ] as const) {
    const { status, body } = await ask(port, { path, headers });
    assert.equal(status, 400, path);
    assert.match(body, cause);
  }
});
