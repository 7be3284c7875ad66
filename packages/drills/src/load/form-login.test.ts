/** Virtual users log in through a form with a CSRF token, by a scenario and by a recording, at a server that checks it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { test, type TestContext } from 'node:test';
import { readScenario } from './scenario/read-scenario.ts';
import type { Scenario } from './scenario/scenario.ts';
import { UserGroup } from './generator/user-group.ts';

/** By the name of its field, how each framework writes the token into a page. */
const PAGES: Readonly<Record<string, (token: string) => string>> = {
  csrfmiddlewaretoken: (token) => `<input type="hidden" name="csrfmiddlewaretoken" value="${token}">`,
  _token: (token) =>
    `<!-- <input name="_token" value="old"> --><INPUT data-a="a>b" value='${token.replace('+', '&#43;')}' name=_token>`,
  authenticity_token: (token) =>
    `<meta name="csrf-token" content="${token}" /><input name="authenticity_token" value="of another form" />`,
};

const sessionOf = ({ headers }: IncomingMessage): string => /sid=(\w+)/.exec(headers.cookie ?? '')?.[1] ?? '';

/** The token changes at the login, and a refused login gets the form again. */
function shop(field: string): (request: IncomingMessage, response: ServerResponse) => Promise<unknown> {
  const tokens = new Map<string, string>();
  const begin = (response: ServerResponse, user: string): string => {
    const id = `${user}${tokens.size}`;
    const token = `+/${randomBytes(8).toString('base64')}`;
    tokens.set(id, token);
    response.setHeader('set-cookie', [`sid=${id}`, `XSRF-TOKEN=${encodeURIComponent(token)}`]);
    return token;
  };
  return async (request, response) => {
    const { method, url, headers } = request;
    const id = sessionOf(request);
    const form = new URLSearchParams(await textOf(request));
    const token = tokens.get(id) ?? begin(response, 'guest');
    if (url === '/events')
      return response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n');
    if (method === 'GET') return response.setHeader('x-token', token).end(PAGES[field]?.(token));
    const isValid = [form.get(field), headers['x-xsrf-token']].includes(token);
    if (url !== '/login') return response.writeHead(isValid && id.startsWith('ann') ? 204 : 403).end();
    const isAnn = form.get('name') === 'ann & co' && headers.referer === `http://${headers.host}/`;
    if (![isValid, isAnn].every(Boolean)) return response.end('try again');
    begin(response, 'ann');
    return response.writeHead(302, { location: '/' }).end();
  };
}

/** @returns what went wrong for three users */
async function problemsOf(t: TestContext, field: string, scenario: Scenario): Promise<string[]> {
  const answer = shop(field);
  const server = createServer((request, response) => void answer(request, response)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  // The Job on a cluster gets the scenario as JSON.
  const sent = JSON.parse(JSON.stringify(scenario)) as Scenario;
  const group = new UserGroup({ scenario: sent, url, part: 0, parts: 1, seed: 1 });
  t.after(() => {
    group.close();
    server.close();
  });
  const problems = await group.start(3);
  if (problems.length > 0) return problems;
  for (let step = 0; step < 12; step += 1) problems.push((await group.act(3))?.what ?? '');
  return [...problems, ...(await group.end())].filter((problem) => problem !== '');
}

const written = (text: string): Scenario => readScenario(Buffer.from(text), 'capacity.yaml');
const logIn = (field: string, source: string): Scenario =>
  written(`start:
  - { path: /login, keep: { token: ${source} } }
  - { path: /login, form: { ${field}: '\${token}', name: ann & co }, status: 302 }
  - { path: /, keep: { token: ${source} } }
steps: [{ path: /cart, form: { ${field}: '\${token}' } }]`);

test('a scenario keeps a token from a field, a meta tag, a header or a cookie, and sends it in a form', async (t) => {
  for (const [field, source] of [
    ['csrfmiddlewaretoken', '{ field: csrfmiddlewaretoken }'],
    ['_token', '_token'],
    ['_token', '{ cookie: XSRF-TOKEN }'],
    ['_token', '{ header: X-Token }'],
    ['authenticity_token', '{ meta: csrf-token }'],
  ] as const)
    assert.deepEqual(await problemsOf(t, field, logIn(field, source)), [], source);
});

test('a wrong token is noticed, and a value that is not there is named', async (t) => {
  const field = 'authenticity_token';
  assert.deepEqual(await problemsOf(t, field, logIn(field, field)), ['POST /login: 200, expected 302']);
  assert.deepEqual(await problemsOf(t, field, logIn(field, '{ field: csrf-token }')), [
    'GET /login: the response (200) has no form field "csrf-token" to keep',
  ]);
});

test('mistakes in keep and form are refused, without the values of the form', () => {
  for (const [step, words] of [
    ['keep: { a: { field: a, meta: b } }', /steps\.0\.keep\.a: .*exactly one of field, meta, header, cookie/],
    ['keep: { a: { feild: a } }', /steps\.0\.keep\.a\.feild: .*field/],
    ['body: a, form: { a: secret }', /either body or form(?![^]*secret)/],
    ['form: { pin: 4815 }', /steps\.0\.form\.pin: .*in quotes(?![^]*4815)/],
    ["form: { a: '${nothing}' }", /nothing is called "nothing"/],
  ] as const)
    assert.throws(() => written(`steps: [{ path: /, ${step} }]`), words);
});

test('the form of a GET is its query', () => {
  const [step] = written("steps: [{ method: GET, path: '/find?a=1', form: { q: 'b c' } }]").steps;
  assert.deepEqual([step?.path, step?.body], [['/find?a=1', '&', 'q=', 'b%20c'], undefined]);
});

function recorded(field: string, hasBodies: boolean): Scenario {
  const page = (token: string): object => ({
    status: 200,
    content: { mimeType: 'text/html', ...(hasBodies && { text: PAGES[field]?.(token) }) },
  });
  const post = (text: string, more: object[] = []): object => ({
    method: 'POST',
    headers: [{ name: 'Referer', value: 'https://shop.example/' }, ...more],
    postData: { mimeType: 'application/x-www-form-urlencoded', text },
  });
  const cookies = ['sid=1', 'XSRF-TOKEN=%2Bc'].map((value) => ({ name: 'Set-Cookie', value }));
  const visit = [
    ['/login', {}, page('+a')],
    ['/login', post(`${field}=%2Ba&name=ann+%26+co`), { status: 302, headers: cookies }],
    ['/', {}, page('+b')],
    ['/cart', post(`item=1&${field}=%2Bb`), { status: 204 }],
    ['/like', post('a=1', [{ name: 'X-XSRF-TOKEN', value: '+c' }]), { status: 204 }],
    ['/logout', post(`${field}=%2Bb`), { status: 204 }],
  ] as const;
  const entries = visit.map(([path, request, response], second) => ({
    startedDateTime: new Date(Date.UTC(2026, 2, 3, 10, 0, second)).toISOString(),
    request: { method: 'GET', url: `https://shop.example${path}`, ...request },
    response,
  }));
  return readScenario(Buffer.from(JSON.stringify({ log: { entries } })), 'visit.har');
}

test('users of a recording send their own tokens, with and without the pages in the HAR', async (t) => {
  for (const field of Object.keys(PAGES))
    for (const hasBodies of [true, false]) {
      const scenario = recorded(field, hasBodies);
      assert.match(
        scenario.note ?? '',
        /3 sent once, 3 repeated, 1 sent at the end\nEach user sends their own/,
      );
      assert.deepEqual(await problemsOf(t, field, scenario), [], `${field} ${hasBodies}`);
    }
});

test('an event stream counts as a response once its headers arrive', async (t) => {
  assert.deepEqual(await problemsOf(t, '_token', written('steps: [{ path: /events }]')), []);
});
