/** Users against a small server: what they send when, and what is told when it goes wrong. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { judge, wrongBefore } from '../../drill/judge.ts';
import { parseScenario } from '../scenario/parse-scenario.ts';
import { UserGroup } from './user-group.ts';

/** @returns the users, and what the server was asked, such as `GET /` */
async function played(
  t: TestContext,
  text: string,
  answer: (response: ServerResponse, request: string) => unknown,
): Promise<{ group: UserGroup; asked: string[] }> {
  const scenario = parseScenario(text, 'test');
  const asked: string[] = [];
  const server = createServer(({ method, url }, response) => {
    asked.push(`${method} ${url}`);
    answer(response, `${method} ${url}`);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const group = new UserGroup({ scenario, url, part: 0, parts: 1, seed: 1 });
  t.after(() => {
    group.close();
    server.close();
  });
  return { group, asked };
}

const ORDERS = `steps:
  - { method: POST, path: /orders, keep: { id: id } }
  - { path: '/orders/\${id}', weight: 1000000 }
end: [{ method: DELETE, path: '/orders/\${id}' }]
`;

test('a user runs a step only with the values that it needs, and ends only a session that exists', async (t) => {
  const { group, asked } = await played(t, ORDERS, (response) => response.end('{"id":7}'));
  await group.start(3);
  assert.deepEqual([await group.act(1), await group.act(1)], [undefined, undefined]);
  assert.deepEqual(await group.end(), []);
  assert.deepEqual(asked, ['POST /orders', 'GET /orders/7', 'DELETE /orders/7']);
});

test('so does a user in a request loop, whatever text it has kept', async (t) => {
  const { group, asked } = await played(t, ORDERS, (response) => response.end('{"id":"\\ud800"}'));
  await group.start(1);
  await group.actInTurn(1);
  await group.actInTurn(1);
  assert.deepEqual(asked, ['POST /orders', 'GET /orders/%EF%BF%BD']);
});

const LOG_IN = `start:
  - { method: POST, path: '/login?api_key=SECRET', keep: { id: id } }
  - { path: '/members/\${id}' }
steps: [{ path: '/members/\${id}?api_key=SECRET' }]
end: [{ method: DELETE, path: /login }]
`;

test('a refused login is the reported error, without its query', async (t) => {
  const { group, asked } = await played(t, LOG_IN, (response) => response.writeHead(401).end());
  assert.deepEqual(await group.start(500), ['POST /login: 401']);
  assert.ok(asked.length <= 20, `${asked.length} have tried`);
  assert.deepEqual(await group.act(1), {
    what: 'GET /members/${id}: no response has supplied ${id}',
    isLate: false,
  });
  assert.deepEqual(await group.end(), []);
  assert.deepEqual(new Set(asked), new Set(['POST /login?api_key=SECRET']), 'nobody logs out');
});

const LEAVE = 'steps: [{ path: / }]\nend: [{ path: /cart }, { path: /logout }]';

test('when responses stop, the other users do not try to log out', async (t) => {
  const { group, asked } = await played(t, LEAVE, () => group.abandon());
  await group.start(500);
  assert.deepEqual(await group.end(), ['GET /cart: given up']);
  assert.ok(asked.length <= 20, `${asked.length} have tried`);
});

test('a refused logout does not keep other users from logging out', async (t) => {
  const { group, asked } = await played(t, LEAVE, (response) => response.writeHead(401).end());
  await group.start(50);
  assert.deepEqual(await group.end(), ['GET /cart: 401', 'GET /logout: 401']);
  assert.equal(asked.length, 100);
});

test('only the status 503 is retried, not a path with that number', async (t) => {
  const text = 'start: [{ path: /items/503 }]\nsteps: [{ path: / }]';
  const { group, asked } = await played(t, text, (response) =>
    response.writeHead(asked.length === 1 ? 503 : 404).end(),
  );
  assert.deepEqual(await group.start(1), ['GET /items/503: 404']);
  assert.equal(asked.length, 2);
});

test('a user whose start has failed retries at the next start, and the others do not', async (t) => {
  const statuses = [500];
  const text = 'start: [{ method: POST, path: /login }]\nsteps: [{ path: / }]';
  const { group, asked } = await played(t, text, (response) =>
    response.writeHead(statuses.pop() ?? 200).end(),
  );
  assert.deepEqual([await group.start(3), await group.start(3)], [['POST /login: 500'], []]);
  assert.equal(asked.length, 4);
});

const HTML = { 'content-type': 'text/html; charset=utf-8' };

test("in a drill, a user loads a page's own scripts and styles as a browser does", async (t) => {
  const page = `<base href="/shop/"><link rel="Stylesheet" href="a.css?v=1&amp;x"><link rel="icon" href="i.png">
    <script src="https://shop.example/b.js"></script><link rel="modulepreload" href="../c.js"><script>1</script>
    <script src="//cdn.example/d.js"></script><script nomodule src="e.js"></script><script type="text/plain" src="f.js"></script>
    <noscript><link rel="stylesheet" href="g.css"></noscript><script src="data:text/javascript,1"></script>`;
  const destinations: unknown[] = [];
  const text = 'steps: [{ path: /, headers: { x-forwarded-host: shop.example } }]';
  const { group, asked } = await played(t, text, (response, request) => {
    destinations.push(response.req.headers['sec-fetch-dest']);
    return request === 'GET /' ? response.writeHead(200, HTML).end(page) : response.end();
  });
  await group.start(1);
  await group.act(1);
  assert.deepEqual(asked.splice(0), ['GET /'], 'a capacity test sends only its steps');
  await group.actInTurn(1);
  assert.deepEqual(asked.toSorted(), ['GET /', 'GET /b.js', 'GET /c.js', 'GET /shop/a.css?v=1&x']);
  assert.deepEqual(new Set(destinations), new Set([undefined, 'script', 'style']));
});

test('a script that goes missing fails a drill that tolerates errors, unless it was missing before', async (t) => {
  let script = 'old';
  const statuses: Record<string, number> = { 'GET /old.js': 200, 'GET /crashed.js': 502 };
  const { group } = await played(t, 'steps: [{ path: / }]', (response, request) => {
    const page = `<script src="/${script}.js"></script><script src="/elsewhere.js"></script>`;
    if (['GET /', 'GET /fallback.js'].includes(request)) response.writeHead(200, HTML).end(page);
    else response.writeHead(statuses[request] ?? 404).end();
  });
  await group.start(4);
  const before = await group.actInTurn(4);
  const around = [];
  for (script of ['new', 'fallback', 'crashed']) around.push(...(await group.actInTurn(4)));
  const fault = { began: 0, gone: Infinity, back: Infinity };
  const { failed, tolerated, lostSessions } = judge({ before, around, fault, mayFail: true });
  assert.deepEqual(
    [failed, tolerated, lostSessions].map((findings) => findings.map(({ what }) => what)),
    [
      [
        'a page lacks its script or style: GET /new.js: 404',
        'a page lacks its script or style: GET /fallback.js: a page instead of the script or style',
      ],
      ['GET /crashed.js: 502'],
      [],
    ],
  );
  assert.deepEqual(wrongBefore(before), []);
});
