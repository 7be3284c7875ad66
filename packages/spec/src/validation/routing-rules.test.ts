import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { App } from '../model.ts';
import { appFromData } from '../parse.ts';
import { notesForCluster, notesForMachine } from '../platform-keys.ts';

const HOSTS = { 'blog.example/': 'web', '*.blog.example/': 'web', '/api': 'web' };

function appWith(router: object, routes?: object, web: object = {}): App {
  return appFromData({
    name: 'blog',
    services: { web: { run: 'x', ...web } },
    router,
    ...(routes && { routes }),
  });
}

test('routes have one order, whatever the order in the file', async () => {
  const keys = [
    'a.example/api',
    'a.example/',
    'b.example/',
    '*.a.example/x',
    '*.a.example/',
    '/long',
    '/b',
    '/',
  ];
  const isOrdered = (shuffled: string[]): void => {
    const { routes } = appWith({}, Object.fromEntries(shuffled.map((key) => [key, 'web'])));
    assert.deepEqual(
      routes.map(({ host = '', path }) => host + path),
      keys,
    );
  };
  await fc.assert(fc.property(fc.shuffledSubarray(keys, { minLength: keys.length }), isOrdered), { seed: 1 });
});

test('a key that is neither a path nor a host with a path is refused', () => {
  const wrong = [
    'blog.example',
    'api/v1',
    'Blog.example/',
    'a.example:80/',
    '10.0.0.1/',
    'a.*.example/',
    '*/',
  ];
  for (const key of [...wrong, 'https://a.example/', 'a.example/b/', 'a..example/', 'a.example/ b'])
    assert.throws(() => appWith({}, { [key]: 'web' }), /this name cannot be used; expected a path/, key);
});

test('ACME covers the hosts of routes and redirects, except wildcards, unless the file lists them', () => {
  const directory = 'https://127.0.0.1:14000/dir';
  const redirects = { 'www.example/': { to: 'https://blog.example' } };
  const hostsOf = (acme: object): unknown =>
    appWith({ redirects, tls: { secret: 'a', acme: { directory, ...acme } } }, HOSTS).router.tls?.acme?.hosts;
  assert.deepEqual(hostsOf({}), ['blog.example', 'www.example']);
  assert.deepEqual(hostsOf({ hosts: ['a.example', 'a.example'] }), ['a.example']);
});

test('redirects that end at a route or on another site are accepted', () => {
  const accepted = [
    { '/': { to: '/api' } },
    { '/a': { to: '/b' }, '/b': { to: '/api/' } },
    { '/a': { to: 'https://other.example/a' } },
    { 'www.blog.example/': { to: 'https://blog.example' } },
    { 'blog.example/a': { to: 'https://blog.example:8444/a' } },
  ];
  for (const redirects of accepted)
    assert.equal(appWith({ redirects }, HOSTS).router.redirects?.length, Object.keys(redirects).length);
});

test('the keys of one platform are reported on the other', () => {
  const tls = { acme: { directory: 'https://127.0.0.1:14000/dir' } };
  const app = appWith({ tls, gateway: { name: 'a' }, ingress: { issuer: 'b' } }, { 'a.example/': 'web' });
  assert.deepEqual(notesForMachine(app), ['router: gateway, ingress.issuer apply only on Kubernetes']);
  assert.match(notesForCluster(app).join(), /^router\.tls\.acme applies only on a machine/);
});

test('each mistake in the router is named', () => {
  const acme = { directory: 'https://127.0.0.1:14000/dir' };
  const many = Object.fromEntries(Array.from({ length: 17 }, (_, n) => [`h${n}.example/`, 'web']));
  const byPath = { stateful: { key: { path: 2 }, handoff: true } };
  const www = { 'www.example/': { to: 'https://a.example' } };
  const cases: [RegExp, ...Parameters<typeof appWith>][] = [
    [/stripPrefix.*there is no route "\/apo"; expected \/api/, { stripPrefix: ['/apo'] }, HOSTS],
    [/no prefix to strip/, { stripPrefix: ['blog.example/'] }, HOSTS],
    [/read their key from the full path/, { stripPrefix: ['/api'] }, HOSTS, byPath],
    [/routes has the same key/, { redirects: { '/api': { to: '/b' } } }, HOSTS],
    [/lead back to this one/, { redirects: { '/': { to: '/app' } } }],
    [/lead back to this one/, { redirects: { '/a': { to: '/b' }, '/b': { to: '/a/c' } } }],
    [/lead back to this one/, { redirects: { 'blog.example/a': { to: 'https://blog.example/a' } } }, HOSTS],
    [/to: expected a URL or a path/, { redirects: { '/a': { to: '//other.example' } } }],
    [/to: expected a URL or a path/, { redirects: { '/a': { to: '/b%[src]' } } }],
    [/status: expected 301, 302/, { redirects: { '/a': { to: '/b', status: 304 } } }],
    [
      /no route or redirect has this host/,
      { rateLimits: { 'b.example/': { requests: 1 } } },
      { 'a.example/': 'web' },
    ],
    [/expected the name of a header/, { trustedHeaders: ['X_Forwarded_User'] }],
    [/tls\.secret: missing; expected the name of a secret, or acme/, { tls: {} }],
    [/default certificate/, { tls: { extraSecrets: ['a'], acme: { ...acme, hosts: ['a.example'] } } }],
    [/no route names a host/, { tls: { acme } }],
    [/cannot prove \*\.blog\.example/, { tls: { acme } }, HOSTS],
    [
      /expected an https:\/\/ URL/,
      { tls: { acme: { directory: 'http://a.example', hosts: ['a.example'] } } },
    ],
    [/either an issuer or a clusterIssuer/, { ingress: { issuer: 'a', clusterIssuer: 'b' } }, HOSTS],
    [/ingress\.host: missing/, { ingress: {}, redirects: www }],
    [/gateway\.host: missing/, { gateway: { name: 'a' }, redirects: www }],
    [/has 17 hosts; expected at most 16/, { gateway: { name: 'a' } }, many],
  ];
  for (const [message, ...file] of cases) assert.throws(() => appWith(...file), message, String(message));
});

test('the header size has bounds, and retries are stored only when they are off', () => {
  const { router } = appWith({ maxHeaderSize: '8Ki', retryReads: false });
  assert.deepEqual([router.maxHeaderSize, router.retryReads], [8_192, false]);
  assert.deepEqual(appWith({ retryReads: true }).router, appWith({}).router);
  for (const maxHeaderSize of ['7Ki', '129Ki', '16KB', 16_384])
    assert.throws(() => appWith({ maxHeaderSize }), /router\.maxHeaderSize: .*a size from 8Ki to 128Ki/);
});

test('more than 200 routes are refused', () => {
  const routes = (length: number): object =>
    Object.fromEntries(Array.from({ length }, (_, n) => [`/${n}`, 'web']));
  assert.equal(appWith({}, routes(200)).routes.length, 200);
  assert.throws(() => appWith({}, routes(201)), /routes: expected at most 200 entries/);
});
