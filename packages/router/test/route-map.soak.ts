/** The map of routes against a chain of rules, for generated routes and requests, in one real HAProxy. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { Redirect, Route } from '../src/options.ts';
import { parseMatch } from '../src/request-match.ts';
import type { BackendSpec } from '../src/router/config/router-spec.ts';
import { freePort } from '@holdfast/testing/free-port';
import { HOST, TestInstance, TestRouter } from './haproxy.ts';
import { ruleChain } from './rule-chain.ts';

const SEED = Number(process.env['HOLDFAST_SEED'] ?? 1);
const SERVICES = ['one', 'two', 'three'];
/** They are prefixes of each other, differ by case, mean something in a regular expression, or are words of the map. */
const SEGMENTS = ['a', 'ab', 'A', 'a.b', '~a-', 'PATH', 'ANY'];
const HOSTS = ['a.example', 'b.a.example', 'a.example.org', '*.example', '*.a.example'];
const TARGETS = ['/', '/new', '/new%20s/', 'https://c.example', 'http://c.example:81/x/'];

const segments = (from: readonly string[], maxLength: number): fc.Arbitrary<string> =>
  fc.array(fc.constantFrom(...from), { maxLength }).map((all) => `/${all.join('/')}`);

/** Returns routes and redirects. Some applications have only paths, which gives a simpler configuration. */
const routings = fc
  .record({ hasHosts: fc.boolean(), hasMore: fc.boolean() })
  .chain(({ hasHosts, hasMore }) =>
    fc.uniqueArray(
      fc.record({
        key: fc.tuple(fc.constantFrom('', ...(hasHosts ? HOSTS : [])), segments(SEGMENTS, 2)),
        kind: fc.constantFrom('route', ...(hasMore ? ['strip', 'redirect'] : [])),
        service: fc.constantFrom(...SERVICES),
        to: fc.constantFrom(...TARGETS),
        status: fc.constantFrom(301, 302, 308),
      }),
      { selector: ({ key }) => key.join(''), minLength: 1, maxLength: 25, size: 'medium' },
    ),
  )
  .map((entries) => {
    const routes: Route[] = [];
    const redirects: Redirect[] = [];
    for (const { key, kind, service, to, status } of entries) {
      const match = parseMatch(key.join(''));
      const strip = kind === 'strip' && match.path !== '/' ? ({ stripPrefix: true } as const) : {};
      if (kind === 'redirect') redirects.push({ ...match, to, status });
      else routes.push({ ...match, service, ...strip });
    }
    return { routes, redirects };
  });

const hosts = fc.oneof(
  fc.constantFrom(...HOSTS, 'x.example', 'x.a.example', 'y.x.a.example', 'A.Example:80', 'a.example.:1'),
  fc.constantFrom('127.0.0.1:8080', 'localhost', '[::1]', 'shop-router'),
  fc.constantFrom('', '.example', 'ANY', 'OWN', 'a.example/a', 'a.examplePATH/a', '/a', 'a.example|x', 'a b'),
);

const targets = fc.oneof(
  {
    weight: 20,
    arbitrary: fc
      .tuple(
        segments(SEGMENTS, 2),
        fc.constantFrom(
          '',
          '',
          '/',
          'x',
          '/x/y',
          '//x',
          String.raw`/\x`,
          '%2Fa',
          '/a|/a',
          '|',
          '/..',
          '/%25s',
        ),
        fc.constantFrom('', '', '?', '?to=/a|b', String.raw`?\1`),
      )
      .map((parts) => parts.join('')),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom('*', 'http://a.example', 'http://a.example/a', `/a/${'x'.repeat(9_000)}`),
  },
);

const requests = fc
  .record({
    target: targets,
    host: fc.option(hosts, { freq: 20 }),
    named: fc.option(hosts, { freq: 2 }),
  })
  .map(({ target, host, named }) =>
    [
      `${target === '*' ? 'OPTIONS' : 'GET'} ${target} HTTP/1.0`,
      ...(host === null ? [] : [`Host: ${host}`]),
      ...(named === null ? [] : [`X-Forwarded-Host: ${named}`]),
      '\r\n',
    ].join('\r\n'),
  );

/** Returns the status, the redirect's target, and the body, in which an instance tells what it got. */
async function outcome(port: number, request: string): Promise<string[]> {
  const socket = connect(port, HOST);
  socket.write(request);
  const [headers = '', body = ''] = (await text(socket)).split('\r\n\r\n');
  return [headers.slice(9, 12), /^location: (.*)$/im.exec(headers)?.[1] ?? '', body];
}

test('the map routes, redirects and rewrites every request as a chain of rules does', async () => {
  await using resources = new AsyncDisposableStack();
  const backends: BackendSpec[] = [];
  for (const service of SERVICES) {
    const instance = await new TestInstance(service).start();
    resources.defer(() => instance.crash());
    instance.answer = ({ url, headers }, response) =>
      response.end(JSON.stringify([service, url, headers.host, headers['x-forwarded-prefix']]));
    const server = { name: service, id: 1, host: HOST, port: instance.port, state: 'ready' } as const;
    backends.push({ service, readyPath: '/ready', servers: [server] });
  }
  const seen = new Set<string>();
  for (const [index, routing] of (await fc.sample(routings, { seed: SEED, numRuns: 60 })).entries()) {
    await using started = new AsyncDisposableStack();
    const router = started.adopt(await TestRouter.create(), (one) => one.close());
    const layout = { ...routing, backends, ownNames: ['shop-router'] };
    const port = await freePort();
    const sockets = { runtime: '', peer: '', next: '' };
    router.change = (config) => config + ruleChain({ ...layout, generation: '', host: HOST, port, sockets });
    await router.writeFiles(layout, 'first', []);
    await router.start('first');
    for (const request of await fc.sample(requests, { seed: SEED + index, numRuns: 150 })) {
      const [found, expected] = await Promise.all([outcome(router.port, request), outcome(port, request)]);
      assert.deepEqual({ request, routing, outcome: found }, { request, routing, outcome: expected });
      const [status, , body = ''] = found;
      seen.add(`${status}${/different routes|"\/[^"]*"\]$/.test(body) ? ' special' : ''}`);
    }
  }
  const kinds = ['200', '200 special', '301', '302', '308', '404', '404 special'];
  assert.deepEqual(
    kinds.filter((kind) => !seen.has(kind)),
    [],
    'the requests did not reach every kind of rule',
  );
});
