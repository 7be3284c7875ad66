/** Which version HAProxy gives a request to during a canary, and what it counts. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { total } from '@holdfast/base/metrics';
import { trafficBetween } from '@holdfast/engine/testing';
import { CLIENT_GROUPS, slotOf, slotsOfShare } from '@holdfast/sessions/protocol';
import type { BackendSpec, CanarySpec } from '../src/router/config/router-spec.ts';
import { eventually, HOST, TestRouter } from './haproxy.ts';
import { ask } from './load.ts';

const USERS = Array.from({ length: 30 }, (_, n) => `user-${n}`);
const isDue = (user: string): boolean => slotOf(user) < slotsOfShare(50);

type Respond = (
  request: { url?: string | undefined },
  response: ServerResponse | Http2ServerResponse,
  name: string,
) => unknown;

async function routerWith(
  t: TestContext,
  change: Partial<CanarySpec>,
  respond: Respond = (_, response, name) => response.end(name),
  backend: Partial<BackendSpec> = {},
) {
  const servers = [];
  for (const [at, name] of ['old', 'new', 'down', 'disabled'].entries()) {
    const listener = (request: { url?: string | undefined }, response: Parameters<Respond>[1]) =>
      void respond(request, response, name);
    const server = (backend.isHttp2 ? createHttp2Server(listener) : createServer(listener)).listen(0, HOST);
    await once(server, 'listening');
    t.after(() => void server.close());
    const { port } = server.address() as AddressInfo;
    servers.push({
      name,
      id: at + 1,
      host: HOST,
      port,
      state: at < 2 ? ('ready' as const) : ('drain' as const),
    });
  }
  const canary = { instances: ['down', 'new', 'disabled'], share: 50, id: 'id', token: 'token', ...change };
  const split = { balanced: ['old'], canary };
  const backends = [{ service: 'web', readyPath: '/', hasTcpCheck: true, servers, split, ...backend }];
  const router = await TestRouter.create();
  t.after(() => router.close());
  await router.writeFiles({ routes: [{ path: '/', service: 'web' }], backends }, 'first', []);
  await router.start('first');
  return {
    port: router.port,
    router: router.router,
    version: async (headers: Record<string, string>, path = '/') =>
      (await ask(router.port, { headers, path })).body,
    /** Returns the new version's traffic, as the controller counts it. */
    counted: async () => {
      const counters = await router.router.versionCounters();
      const traffic = trafficBetween(undefined, counters, {
        service: 'web',
        version: 'canary',
        ids: ['new'],
      });
      const { latency: _, served, redirected, rejected, ...rest } = traffic;
      return {
        ...rest,
        served: total(served),
        redirected: total(redirected),
        rejected: total(rejected),
        anonymous: served[CLIENT_GROUPS],
      };
    },
  };
}

test('a browser moves with its next page, and a router at an earlier step does not send it back', async (t) => {
  const { version } = await routerWith(t, {});
  const due = USERS.find(isDue);
  const later = USERS.find((user) => !isDue(user));
  for (const [user, seen, destination, expected] of [
    [due, 'old', 'script', 'old'],
    [due, 'old', 'empty', 'old'],
    [due, 'old', 'document', 'new'],
    [due, '', 'empty', 'new'],
    [due, 'id', 'script', 'old'],
    [later, 'old', 'document', 'old'],
    [later, 'earlier.page', 'document', 'old'],
    [later, 'id.page', 'document', 'new'],
    [later, 'id.page', 'script', 'new'],
    [later, 'id', 'empty', 'new'],
  ] as const) {
    const cookie = `holdfast.user=${user}; holdfast.web.version=${seen}`;
    assert.equal(
      await version({ cookie, 'sec-fetch-dest': destination }),
      expected,
      `${cookie} ${destination}`,
    );
  }
  assert.equal(await version({ cookie: `holdfast.user=${due}` }, '/app.js'), 'old');
});

test('userHeader divides clients without cookies', async (t) => {
  const { version } = await routerWith(t, { userHeader: 'x-user' });
  for (const user of USERS) assert.equal(await version({ 'x-user': user }), isDue(user) ? 'new' : 'old');
});

test('clients without cookies take part in a step, and are counted as one group', async (t) => {
  const { version, counted } = await routerWith(t, { userHeader: 'x-user' });
  for (const headers of [{}, { 'sec-fetch-dest': 'document' }, { cookie: 'other=1' }]) {
    const seen = new Set(await Promise.all(Array.from({ length: 40 }, () => version(headers))));
    assert.deepEqual(seen, new Set(['old', 'new']));
  }
  const { requests, anonymous } = await counted();
  assert.equal(anonymous, requests);
});

test('a browser that refuses cookies finds the assets of both versions', async (t) => {
  const { port, router, counted } = await routerWith(t, {}, ({ url }, response, name) =>
    Object.assign(response, { statusCode: url?.startsWith(`/${name}.js?v=1`) ? 200 : 404 }).end(),
  );
  await router.setVersions({ web: ['new', 'old'] });
  const statusOf = async (name: string) => (await fetch(`http://${HOST}:${port}/${name}.js?v=1`)).status;
  assert.deepEqual(await Promise.all(['old', 'new', 'neither'].map(statusOf)), [200, 200, 404]);
  assert.equal((await counted()).rejected, 0);
});

const NOTHING = {
  requests: 0,
  errors: 0,
  unanswered: 0,
  open: 0,
  abandoned: 0,
  served: 0,
  redirected: 0,
  rejected: 0,
  anonymous: 0,
};

test('responses are counted by their status, and so are requests that hang or are abandoned', async (t) => {
  const { port, version, counted } = await routerWith(t, { share: 100 }, ({ url = '' }, response) => {
    if (url === '/stalls') (response as ServerResponse).write('half');
    else if (url !== '/hangs') Object.assign(response, { statusCode: Number(url.slice(1)) }).end();
  });
  for (const status of [200, 304, 302, 401, 404, 500]) await version({}, `/${status}`);
  const answered = {
    ...NOTHING,
    requests: 6,
    errors: 1,
    served: 2,
    anonymous: 2,
    redirected: 1,
    rejected: 2,
  };
  assert.deepEqual(await counted(), answered);
  const [hangs, stalls] = ['/hangs', '/stalls'].map((path) =>
    get({ host: HOST, port, path }).on('error', () => {}),
  );
  await once(stalls ?? assert.fail(), 'response');
  await eventually('both have arrived', async () => (await counted()).requests === 8);
  assert.deepEqual(await counted(), {
    ...answered,
    requests: 8,
    unanswered: 1,
    open: 2,
    served: 3,
    anonymous: 3,
  });
  hangs?.destroy();
  stalls?.socket?.resetAndDestroy();
  // Depending on its version, HAProxy goes on waiting for the instance.
  const { open, abandoned } = await counted();
  assert.ok(open + abandoned >= 2);
});

test("gRPC's status is counted, whether it comes as a header or as a trailer", async (t) => {
  const respond: Respond = ({ url = '' }, response) => {
    const [, where, status = ''] = url.split('/');
    const { stream } = response as Http2ServerResponse;
    const headers = { 'content-type': 'application/grpc' };
    if (where === 'header') return stream.respond({ ...headers, 'grpc-status': status }, { endStream: true });
    response.setHeader('content-type', headers['content-type']);
    response.addTrailers({ 'grpc-status': status });
    if (where === 'stream') return (response as ServerResponse).write('message');
    return response.end(where === 'message' ? 'message' : '');
  };
  const { port, version, counted } = await routerWith(t, { share: 100 }, respond, { isHttp2: true });
  for (const where of ['header', 'trailer', 'message'])
    for (const [status, outcome] of [
      [0, 'served'],
      [5, 'rejected'],
      [13, 'errors'],
    ] as const) {
      const before = (await counted())[outcome];
      // On a busy machine the trailers may come too late.
      await eventually(`${where} ${status}`, async () => {
        await version({}, `/${where}/${status}`);
        return (await counted())[outcome] > before;
      });
    }
  const stream = get({ host: HOST, port, path: '/stream/0' });
  await once(stream, 'response');
  stream.destroy();
});
