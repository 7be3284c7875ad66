/** Recordings as browsers and proxies write them: what is replayed, and that the rest is counted by its reason. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { Reason } from './left-out.ts';
import { readScenario } from './read-scenario.ts';
import type { Scenario } from './scenario.ts';
import { filled } from './template.ts';

interface More {
  readonly request?: object;
  readonly response?: object;
  readonly [field: string]: unknown;
}

const headers = (all: Record<string, string>): object => ({
  headers: Object.entries(all).map(([name, value]) => ({ name, value })),
});

function entry(url: string, second: number, { request, response, ...more }: More = {}): object {
  return {
    startedDateTime: new Date(Date.UTC(2026, 2, 3, 10, 0, second)).toISOString(),
    request: { method: 'GET', url: new URL(url, 'https://www.shop.example').href, ...request },
    response: { status: 200, ...response },
    ...more,
  };
}

const PAGE = entry('/', 0, { response: { content: { mimeType: 'text/html' } } });

function har(
  entries: readonly object[],
  { creator = 'WebInspector', hosts = [] as string[] } = {},
): Scenario {
  const text = JSON.stringify({ log: { creator: { name: creator }, entries } });
  return readScenario(Buffer.from(text), 'visit.har', hosts);
}

const pathsOf = (requests: Scenario['start']): unknown[] =>
  requests.map(({ path }) => filled(path, String, String));

const VIA_WORKER = { _fetchedViaServiceWorker: true };
const FORM = headers({ 'Content-Type': 'application/x-www-form-urlencoded' });
const ENTRIES: readonly (readonly [
  reason: Reason | undefined,
  url: string,
  more?: More,
  creator?: string,
])[] = [
  ['cache', '/a', { _fromCache: 'memory' }],
  ['cache', '/a', { _fetchType: 'Disk Cache' }, 'WebKit Web Inspector'],
  ['cache', '/a', { time: 0 }, 'Firefox'],
  ['cache', '/a', { response: { _transferSize: 0 } }, 'Playwright'],
  [undefined, '/a', { time: 0, serverIPAddress: '::1' }, 'Firefox'],
  [undefined, '/a', { time: 0 }, 'a converter'],
  [undefined, '/a', { _fromCache: 'disk', response: { status: 304 } }],
  ['serviceWorker', '/a', { response: { ...VIA_WORKER, _serviceWorkerResponseSource: 'cache-storage' } }],
  ['serviceWorker', '/a', { _fetchType: 'Service Worker' }],
  [
    undefined,
    '/a',
    { response: { ...VIA_WORKER, _serviceWorkerResponseSource: 'network', _transferSize: 0 } },
  ],
  ['serviceWorker', '/', { response: { ...VIA_WORKER, _serviceWorkerResponseSource: 'network' } }],
  ['local', '/a', { response: { status: 307, ...headers({ 'Non-Authoritative-Reason': 'HSTS' }) } }],
  ['local', '/a', { _wasFulfilled: true }],
  ['notHttp', 'data:image/gif;base64,R0lG', { request: { method: '' } }],
  ['notHttp', 'blob:https://www.shop.example/1'],
  ['notHttp', 'chrome-extension://abc/a.js'],
  ['notHttp', '/', { request: { method: 'CONNECT' } }],
  ['webSocket', 'wss://www.shop.example/live', { response: { status: 101 } }],
  ['webSocket', '/live', { response: { status: 101 } }, 'mitmproxy'],
  ['eventStream', '/a', { response: headers({ 'content-type': 'text/event-stream; charset=utf-8' }) }],
  ['longRunning', '/a', { time: 25_000 }],
  [
    'preflight',
    '/a',
    { request: { method: 'OPTIONS', ...headers({ 'Access-Control-Request-Method': 'PUT' }) } },
  ],
  ['noResponse', '/a', { response: { status: 0, headers: null, content: {}, _error: 'net::ERR_FAILED' } }],
  ['noResponse', '/a', { response: { status: -1 } }, 'Playwright'],
  ['errorStatus', '/a', { response: { status: 404 } }],
  ['noBody', '/a', { request: { method: 'POST', ...headers({ 'Content-Length': '9' }), postData: null } }],
  ['noBody', '/a', { request: { method: 'POST', ...FORM }, response: { status: 302 } }],
  [undefined, '//api.shop.example/a'],
  [undefined, '//shop.example/a'],
  [undefined, '//www.shop.example:8443/a'],
  ['otherHost', '//api.shop.example/a.png'],
  ['otherHost', '//stats.shop.example/a'],
  ['otherHost', '//api.payments.example/a'],
  ['otherHost', '//api.myshop.example/a'],
];

test('each entry of a HAR is replayed, or counted under its reason', () => {
  for (const [reason, url, more, creator] of ENTRIES) {
    const { steps, recording, note } = har([PAGE, entry(url, 1, more)], creator ? { creator } : {});
    const about = JSON.stringify([url, more]);
    assert.deepEqual(recording?.leftOut, reason ? { [reason]: 1 } : {}, about);
    assert.deepEqual(pathsOf(steps), reason ? ['/'] : ['/', '/a'], about);
    assert.match(note ?? '', reason ? /Left out 1 of 2 recorded requests:\n {2}1 \w/ : /Nothing .* left out/);
  }
});

test('the order of the entries changes nothing, and cached ones do not shorten the pause', async () => {
  const logIn = { request: { method: 'POST' }, response: headers({ 'Set-Cookie': 'sid=1' }) };
  const cached = [1, 2, 3].map((second) => entry('/a.js', second, { _fromCache: 'disk' }));
  const entries = [PAGE, ...cached, entry('/login', 10, logIn), entry('/items', 20)];
  const check = (shuffled: object[]): void => {
    const { start, steps, users } = har(shuffled);
    assert.deepEqual([pathsOf(start), pathsOf(steps), users.think], [['/', '/login'], ['/items'], 10_000]);
  };
  await fc.assert(fc.property(fc.shuffledSubarray(entries, { minLength: entries.length }), check), {
    seed: 1,
    numRuns: 30,
  });
});

test("Safari's redirects, which are dated in 1970, stay before the page that they lead to", () => {
  const redirect = { startedDateTime: '1970-01-01T00:00:09.000Z', response: { status: 302 } };
  const { steps, users } = har([PAGE, entry('/old', 0, redirect), entry('/new', 8)]);
  assert.deepEqual([pathsOf(steps), users.think], [['/', '/old', '/new'], 4_000]);
});

test('other hosts are named, and can be chosen', () => {
  const entries = [PAGE, entry('//data.example:8443/a', 1)];
  assert.match(har(entries).note ?? '', /1 to other hosts: data\.example:8443 .*--recorded-host/);
  assert.deepEqual(har(entries, { hosts: ['Data.example'] }).recording, {
    total: 2,
    used: 1,
    leftOut: { otherHost: 1 },
    hosts: ['data.example:8443'],
    otherHosts: ['www.shop.example'],
  });
  assert.throws(() => har(entries, { hosts: ['typo.example'] }), /no request[^]*2 to other hosts/);
  assert.throws(() => readScenario(Buffer.from('steps: [{ path: / }]'), 'a.yaml', ['a']), /needs a HAR/);
});

const common = (request: string, status = 200): string =>
  `192.0.2.7 - - [03/Mar/2026:10:00:01 +0000] "${request}" ${status} 15 "-" "a \\"GET /b HTTP/1.1\\" 200 "`;
const haproxy = (request: string, middle = 'app/web1 0/0/1/12/13 200'): string =>
  `192.0.2.7:51234 [03/Mar/2026:10:00:01.120] www~ ${middle} 1532 - - ---- 3/3/0/0/0 0/0 {a|b} "${request}"`;
const caddy = (more: object): string =>
  JSON.stringify({ request: { method: 'GET', host: 'shop.example', uri: '/a' }, status: 200, ...more });

/** A path is what is replayed. */
const LINES: readonly (readonly [line: string, outcome: Reason | `/${string}`])[] = [
  [common('GET /a?b=1 HTTP/1.1'), '/a?b=1'],
  [`shop.example:443 ${common('GET /a\\"b HTTP/1.1')}`, '/a%22b'],
  [common('GET https://shop.example/a HTTP/2.0'), '/a'],
  [common('GET https://shop.example?a HTTP/2.0'), '/?a'],
  [JSON.stringify({ log: `${common('GET /a HTTP/1.1')}\n`, stream: 'stdout' }), '/a'],
  [haproxy('GET /caf#C3#A9 HTTP/1.1'), '/caf%C3%A9'],
  [`Mar  3 10:00:01 lb haproxy[812]: ${haproxy('GET https://shop.example/a HTTP/2.0')}`, '/a'],
  [
    `<134>1 2026-03-03T10:00:01Z lb haproxy 812 - - ${haproxy('GET /a HTTP/1.1')} 0/0/0/0/0 a/TLSv1.3/b`,
    '/a',
  ],
  [caddy({ duration: 0.2 }), '/a'],
  [`2026/03/03 10:00:01.120\tINFO\thttp.log.access\thandled request\t${caddy({})}`, '/a'],
  ['{"RequestMethod":"GET","RequestPath":"/a","DownstreamStatus":200,"Duration":905000000}', '/a'],
  ['{"request":"GET /a HTTP/1.1","status":"200","request_time":"0.003"}', '/a'],
  [common('POST /a HTTP/1.1'), 'notGet'],
  [common('GET /a HTTP/1.1', 499), 'errorStatus'],
  [common('GET /a HTTP/1.1', 101), 'webSocket'],
  [haproxy('GET /a HTTP/1.1', 'app/web1 0/0/1/-1/13 -1'), 'noResponse'],
  [haproxy('GET /a HTTP/1.1', 'www/<NOSRV> 0/-1/-1/-1/0 301'), 'local'],
  [haproxy('GET /a HTTP/1.1', 'app/web1 0/0/1/2/60000 200'), 'longRunning'],
  [caddy({ resp_headers: { 'Content-Type': ['text/event-stream'] } }), 'eventStream'],
  [haproxy('<BADREQ>'), 'unreadable'],
  [haproxy('GET /cut-off').slice(0, -1), 'unreadable'],
  ['Mar  3 10:00:01 lb haproxy[812]: Proxy www started.', 'unreadable'],
];

test('each line of a log is replayed, or counted under its reason', () => {
  for (const [line, outcome] of LINES) {
    const isUsed = outcome.startsWith('/');
    const text = isUsed ? line : `${line}\r\n\r\n${common('GET /other HTTP/1.1')}`;
    const { steps, recording } = readScenario(Buffer.from(text), 'any-name');
    const wanted = isUsed ? [[outcome], {}] : [['/other'], { [outcome]: 1 }];
    assert.deepEqual([pathsOf(steps), recording?.leftOut], wanted, line);
  }
});

test("of a proxy's log the most frequent host counts, with its API", () => {
  const hosts = ['shop.example', 'shop.example:443', 'www.shop.example', 'api.shop.example', 'wiki.example'];
  const log = hosts.map((host) => common(`GET https://${host}/a HTTP/2.0`)).join('\n');
  const { recording } = readScenario(Buffer.from(log), 'a.log');
  assert.deepEqual([recording?.used, recording?.otherHosts], [4, ['wiki.example']]);
});

test('a file in another encoding is read, or refused with the cause', () => {
  const line = common('GET /a HTTP/1.1');
  for (const content of [Buffer.from(`\uFEFF${line}`), Buffer.from(`\uFEFF${line}`, 'utf16le')])
    assert.deepEqual(pathsOf(readScenario(content, 'log').steps), ['/a']);
  assert.throws(
    () => readScenario(Buffer.from(line, 'utf16le'), 'a.log'),
    /not UTF-8 text, nor UTF-16 with a byte order mark/,
  );
  assert.throws(() => readScenario(Buffer.from('PK\x03\x04'), 'a.har'), /is a ZIP file/);
  assert.throws(() => readScenario(Buffer.from(common('PUT /a HTTP/1.1')), 'a.log'), /\n {2}1 neither GET/);
});
