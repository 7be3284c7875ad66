/** What is asked without a scenario file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApp } from '@holdfast/spec/parse';
import { defaultScenario } from './default-scenario.ts';

test('each route is requested as its users would, and so is each smoke test page', () => {
  const app = parseApp(
    `name: shop
services:
  login: { run: login, stateful: { key: { header: X-User } } }
  cart: { run: cart, stateful: { key: { path: 2 } } }
  search: { run: search, stateful: { key: { query: who } } }
  web: { run: web }
routes: { /login: login, /cart: cart, /search: search, /: web }
smoke: [{ path: /about, headers: { Accept: text/html } }, { path: /missing, status: 404 }, { method: POST, path: /buy }]
`,
    'holdfast.yaml',
  );
  const { source, steps } = defaultScenario(app);
  assert.equal(source, 'GET /search, GET /login, GET /cart, GET /, GET /about');
  const user = { name: 'user', ofOther: false };
  assert.deepEqual(
    steps.map(({ path, headers }) => [path, headers]),
    [
      [['/search?who=capacity-', user], []],
      [['/login'], [['x-user', ['capacity-', user]]]],
      [['/cart/capacity-', user], []],
      [['/'], []],
      [['/about'], [['accept', ['text/html']]]],
    ],
  );
});

test('pages that differ in their query are all requested, and the query is not shown', () => {
  const smoke = "smoke: [{ path: '/a?key=1' }, { path: '/a?key=2' }]";
  const app = parseApp(`name: shop\nservices: { web: { run: web } }\n${smoke}`, 'holdfast.yaml');
  const { source, steps } = defaultScenario(app);
  assert.deepEqual([source, steps.length], ['GET /, GET /a', 3]);
});
