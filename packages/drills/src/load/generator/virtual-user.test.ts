/** What one user sends: with what she knows, and so that each value stays one value. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseScenario } from '../scenario/parse-scenario.ts';
import type { HttpResponse } from './response-reader.ts';
import { VirtualUser } from './virtual-user.ts';

const scenario = parseScenario(
  `users:
  data: { email: 'load-\${user}@example.org' }
  choices: { memo: ['say "hi"'] }
headers: { x-user: '\${email}', authorization: 'Bearer \${token}' }
start: [{ method: POST, path: /login, keep: { token: user.token } }]
steps:
  - path: '/members/\${other.email}'
  - { method: POST, path: /pay, headers: { content-type: application/json }, body: '{"memo":"\${memo}","key":"\${unique}"}' }
`,
  'test',
);
const chance = { random: () => 0.5, unique: 'a-1', other: 9 };
const answer = (body: string, cookies: string[] = []): HttpResponse => ({
  status: 200,
  cookies,
  body,
  mayGoOn: true,
});

test('a user remembers its token and cookies', () => {
  const user = new VirtualUser(7, scenario);
  const [start] = scenario.start;
  const [look, pay] = scenario.steps;
  assert.ok(start && look && pay);
  assert.equal(
    user.message(start, 'shop', chance).bytes,
    'POST /login HTTP/1.1\r\nhost: shop\r\nx-user: load-7@example.org\r\n\r\n',
  );
  assert.equal(
    user.remember(start, answer('{"user":{}}')),
    'JSON value, form field or meta tag "user.token"',
  );
  const cookies = ['seen=1; Path=/; HttpOnly', 'old=2', 'old=; Max-Age=0'];
  assert.equal(user.remember(start, answer('{"user":{"token":"T"}}', cookies)), undefined);
  assert.equal(user.losesCookie(answer('', ['seen=1', 'new=1', 'old=; Max-Age=0'])), false);
  assert.equal(user.losesCookie(answer('', ['seen=2'])), true, 'another session');
  assert.equal(user.losesCookie(answer('', ['seen=; Max-Age=0'])), true, 'none any more');
  assert.equal(
    user.message(look, 'shop', chance).bytes,
    'GET /members/load-9%40example.org HTTP/1.1\r\nhost: shop\r\nx-user: load-7@example.org\r\n' +
      'authorization: Bearer T\r\ncookie: seen=1\r\n\r\n',
  );
  const { bytes } = user.message(pay, 'shop', chance);
  const body = bytes.slice(bytes.indexOf('\r\n\r\n') + 4);
  assert.deepEqual(JSON.parse(body), { memo: 'say "hi"', key: 'a-1' });
  assert.match(bytes, new RegExp(`content-length: ${body.length}\\r\\n`));
});

test('a Host of the scenario or of a step replaces the address', () => {
  const named = parseScenario(
    'headers: { Host: shop.test }\nsteps: [{ path: / }, { path: /, headers: { HOST: api.test } }]',
    'test',
  );
  assert.deepEqual(
    named.steps.map((step) => new VirtualUser(1, named).message(step, '127.0.0.1:80', chance).bytes),
    ['GET / HTTP/1.1\r\nhost: shop.test\r\n\r\n', 'GET / HTTP/1.1\r\nhost: api.test\r\n\r\n'],
  );
});

test("the router's reservation is not a session, so losing it is no loss", () => {
  const user = new VirtualUser(1, scenario);
  const [look = assert.fail()] = scenario.steps;
  user.remember(look, answer('', ['holdfast.sid.next=1']));
  assert.equal(user.losesCookie(answer('', ['sid=1', 'holdfast.sid.next=; Max-Age=0'])), false);
});

test('a cookie that expired long ago is forgotten', () => {
  const user = new VirtualUser(1, scenario);
  const [look] = scenario.steps;
  assert.ok(look);
  const old = 'Expires=Thu, 01 Jan 1970 00:00:00 GMT';
  user.remember(look, answer('', ['a=1', `a=deleted; ${old}`, `b=2; ${old}; Max-Age=60`]));
  assert.match(user.message(look, 'shop', chance).bytes, /\r\ncookie: b=2\r\n/);
});
