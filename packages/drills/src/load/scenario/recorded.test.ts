/** Requests that were recorded become a scenario. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { readAccessLog } from './access-log.ts';
import { readArchive } from './http-archive.ts';
import { readScenario } from './read-scenario.ts';
import { recordedScenario } from './recorded-scenario.ts';
import type { Scenario } from './scenario.ts';
import { filled } from './template.ts';

interface Seen {
  readonly at: number;
  readonly method?: string;
  readonly url: string;
  readonly status?: number;
  readonly body?: string;
  readonly postData?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly answers?: Readonly<Record<string, string>>;
}

const listed = (headers: Readonly<Record<string, string>> = {}): { name: string; value: string }[] =>
  Object.entries(headers).map(([name, value]) => ({ name, value }));

function archive(...seen: Seen[]): string {
  const entries = seen.map(({ at, method = 'GET', url, status = 200, body, postData, headers, answers }) => ({
    startedDateTime: new Date(Date.UTC(2026, 1, 3) + at).toISOString(),
    request: {
      method,
      url,
      headers: listed(headers),
      postData: body === undefined ? postData : { text: body },
    },
    response: { status, headers: listed(answers) },
  }));
  return JSON.stringify({ log: { version: '1.2', entries } });
}

function briefly({ start, steps }: Scenario): { start: unknown[]; steps: [string, number][] } {
  return {
    start: start.map(({ method, path }) => [method, ...path]),
    steps: steps.map(({ name, weight }) => [name, weight]),
  };
}

test("a recorded visit becomes a login and then the user's requests, at the same frequency and pace", () => {
  const json = { 'Content-Type': 'application/json', Cookie: 'sid=1', 'sec-fetch-mode': 'cors' };
  const text = archive(
    { at: 0, url: 'https://shop.example/login' },
    { at: 1_000, url: 'https://fonts.example/a.woff2' },
    {
      at: 2_000,
      method: 'POST',
      url: 'https://shop.example/login',
      body: '{"name":"${user}"}',
      headers: json,
      answers: { 'Set-Cookie': 'sid=2' },
    },
    { at: 3_000, url: 'https://shop.example/cart?token=secret' },
    { at: 4_000, url: 'https://shop.example/favicon.ico', status: 404 },
    { at: 5_000, url: 'https://shop.example/' },
    { at: 9_000, url: 'https://shop.example/cart?token=secret', status: 304 },
  );
  const scenario = recordedScenario(readArchive(text, 'visit.har'), 'visit.har');
  assert.deepEqual(briefly(scenario), {
    start: [
      ['GET', '/login'],
      ['POST', '/login'],
    ],
    steps: [
      ['GET /cart', 2],
      ['GET /', 1],
    ],
  });
  assert.equal(scenario.users.think, 2_250);
  const [, logIn] = scenario.start;
  assert.deepEqual(logIn?.headers, [['content-type', ['application/json']]]);
  assert.deepEqual(logIn?.body, ['{"name":"${user}"}'], 'what was recorded is text');
  assert.deepEqual(scenario.steps[0]?.path, ['/cart?token=secret']);
});

test('a server log gives the request frequency of each page', () => {
  const log = `203.0.113.7 - - [03/Feb/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 512 "-" "Mozilla/5.0"
203.0.113.7 - - [03/Feb/2026:10:00:01 +0000] "GET /a?b=1 HTTP/2.0" 304 0 "-" "Mozilla/5.0"\r
203.0.113.8 - - [03/Feb/2026:10:00:02 +0000] "GET / HTTP/1.1" 200 512 "-" "Mozilla/5.0"
203.0.113.8 - - [03/Feb/2026:10:00:03 +0000] "POST /buy HTTP/1.1" 200 12 "-" "Mozilla/5.0"
203.0.113.8 - - [03/Feb/2026:10:00:04 +0000] "GET /missing HTTP/1.1" 404 12 "-" "Mozilla/5.0"
`;
  const { steps } = briefly(recordedScenario(readAccessLog(log, 'access.log'), 'access.log'));
  assert.deepEqual(steps, [
    ['GET /', 2],
    ['GET /a', 1],
  ]);
});

const logged = (path: string, agent = '-'): string =>
  `::1 - - [-] "GET ${path} HTTP/1.1" 200 1 "-" "${agent}"\n`;

test('a long log is reduced to a hundred pages, and each kind keeps its share', () => {
  const kinds = (n: number): string => (n % 10 === 0 ? '/logo.png' : `/${n % 10 < 4 ? 'user' : 'item'}/${n}`);
  const log = Array.from({ length: 10_000 }, (_, n) => logged(kinds(n))).join('');
  const { steps } = recordedScenario(readAccessLog(log, 'access.log'), 'access.log');
  const percent = (kind: string): number =>
    Math.round(steps.reduce((sum, { name, weight }) => sum + (name.includes(kind) ? weight : 0), 0) / 100);
  assert.equal(steps.length, 100);
  assert.deepEqual(['/logo', '/user', '/item'].map(percent), [10, 30, 60]);
});

test("a recording's format is detected from its content", () => {
  const names = (text: string, file: string): string[] =>
    readScenario(Buffer.from(text), file).steps.map(({ name }) => name);
  for (const file of ['access_log', 'access.log-20260101', 'access.log.1'])
    assert.deepEqual(names(`half a line\n${logged('/a')}`, file), ['GET /a']);
  assert.deepEqual(names(archive({ at: 0, url: 'http://shop.example/a' }), 'visit.json'), ['GET /a']);
  assert.deepEqual(names(`# ${logged('/a')}steps: [{ path: /b }]`, 'scenario'), ['GET /b']);
  assert.throws(() => readScenario(gzipSync(logged('/a')), 'access.log.2.gz'), /is compressed\. Unpack it/);
});

test('a log may hold any bytes, and a scenario may not', () => {
  const log = Buffer.concat([
    Buffer.from(logged('/a', 'Café') + logged('/lost-é'), 'latin1'),
    Buffer.from(logged('/é\r') + logged('/b\\xC3\\xA9')),
  ]);
  assert.deepEqual(
    readScenario(log, 'access_log').steps.flatMap(({ path }) => path),
    ['/a', '/%C3%A9%0D', '/b%C3%A9'],
  );
  assert.throws(() => readScenario(Buffer.from('# é', 'latin1'), 'capacity.yaml'), /is not UTF-8 text/);
});

/** Each is a request such as `GET /`, to shop.example unless it names a host, and what else is to be said of it. */
function visit(...requests: (string | [string, Partial<Seen>])[]): Scenario {
  const seen = requests.map((request, at): Seen => {
    const [line, more] = typeof request === 'string' ? [request, {}] : request;
    const [method = '', path = ''] = line.split(' ');
    return { at, method, url: new URL(path, 'https://shop.example').href, ...more };
  });
  return recordedScenario(readArchive(archive(...seen), 'visit.har'), 'visit.har');
}

const sets = (cookie: string, status = 200): Partial<Seen> => ({ status, answers: { 'Set-Cookie': cookie } });
const paths = ({ start, steps, end }: Scenario): string[] =>
  [start, steps, end].map((requests) => requests.map(({ path }) => filled(path, String, String)).join(' '));

test('the login is the first write request that sets a cookie, and the one that clears it is sent last', () => {
  const scenario = visit(
    ['POST /login', sets('sid=1\nflash=hello', 302)],
    ['GET /', sets('flash=; Max-Age=0')],
    ['POST /cart', sets('sid=2\ncart=1')],
    ['POST /buy', sets('sid=\nsid=3\ncart=')],
    ['DELETE /session', sets('sid=deleted; Expires=Thu, 01 Jan 1970 00:00:01 GMT')],
    'GET /goodbye',
  );
  assert.deepEqual(paths(scenario), ['/login', '/ /cart /buy', '/session']);
  assert.equal(
    scenario.note,
    'visit.har, requests to shop.example: 1 sent once, 3 repeated, 1 sent at the end\n' +
      'Left out 1 of 6 recorded requests:\n  1 sent while logged out, or to log in or out again',
  );
});

test('a logout that sets a new cookie is neither a login nor a step', () => {
  const out: [string, Partial<Seen>] = ['POST /sign_out', sets('sid=0')];
  const logIn: [string, Partial<Seen>] = ['POST /login', sets('sid=1')];
  assert.deepEqual(paths(visit(out, logIn, 'GET /a', out, logIn, 'GET /b', out)), [
    '/login',
    '/a /b',
    '/sign_out',
  ]);
});

test('a HAR file without cookies gets a note that no login was found', () => {
  assert.match(
    visit('POST /login', 'GET /').note ?? '',
    /: 0 sent once, 2 repeated, .*\nNo response in it sets a cookie, .* repeat 1 POST\. .*"with sensitive data"/,
  );
  assert.doesNotMatch(visit('GET /').note ?? '', /cookie/);
});

test("the application's origin is that of the first document", () => {
  const page = { answers: { 'Content-Type': 'text/html; charset=utf-8' } };
  const elsewhere = ['GET //cdn.example/a', 'GET //cdn.example/b'];
  assert.deepEqual(paths(visit(['GET /', page], ...elsewhere)), ['', '/', '']);
  const moved = { ...page, status: 301 };
  assert.deepEqual(paths(visit(['GET //old.example/old', moved], ['GET /', page], ...elsewhere)), [
    '',
    '/',
    '',
  ]);
  const files = ['GET //cdn.example/a.js', 'GET //cdn.example/b.css'];
  assert.deepEqual(paths(visit(...files, 'GET /api')), ['', '/api', ''], 'without a document');
});

test('a form that is recorded as its fields is sent as a body', () => {
  const params = [{ name: 'name', value: 'a&b c' }];
  const [plain, parts] = visit(
    ['POST /a', { postData: { mimeType: 'application/x-www-form-urlencoded', text: '', params } }],
    ['POST /b', { postData: { params }, headers: { 'Content-Type': 'multipart/form-data; boundary=x' } }],
  ).steps;
  assert.deepEqual(plain?.headers, [['content-type', ['application/x-www-form-urlencoded']]]);
  assert.deepEqual(plain?.body, ['name=a%26b+c']);
  assert.deepEqual(parts?.headers, [
    ['content-type', ['multipart/form-data; boundary=holdfast-recorded-form']],
  ]);
  assert.deepEqual(parts?.body, [
    '--holdfast-recorded-form\r\nContent-Disposition: form-data; name="name"\r\n\r\na&b c\r\n--holdfast-recorded-form--\r\n',
  ]);
});

test('a recorded header stays one line', () => {
  const headers = { 'X-A': 'one\r\nx-b: two', 'x\r\ny': '1', ':path': '/' };
  assert.deepEqual(visit(['GET /', { headers }]).steps[0]?.headers, [['x-a', ['one  x-b: two']]]);
  assert.throws(() => visit('GET\r\n /'), /request\.method is missing or of another kind/);
});

test('a file without such requests is refused with what to do', () => {
  assert.throws(
    () => readArchive('steps: []', 'a.har'),
    /a\.har is not an HTTP Archive: it is not JSON\. Save the requests as HAR/,
  );
  assert.throws(() => readArchive('{"log":{}}', 'a.har'), /log\.entries is missing/);
  assert.throws(() => readArchive(archive(), 'a.har'), /no request that was answered/);
  assert.throws(() => readAccessLog('hello\n', 'a.log'), /a\.log has no line with a request such as/);
});
