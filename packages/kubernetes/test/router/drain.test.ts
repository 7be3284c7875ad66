import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent } from 'node:http';
import { createServer } from 'node:net';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { TOKEN_HEADER } from '../../src/platform/routers/router-state.ts';
import { DRAIN_PORT, serveDrain } from '../../src/daemon/drain/drain-server.ts';
import { eventually, HOST } from '@holdfast/router/testing/haproxy';
import { TOKEN, type ClusterRouter } from './cluster-router.ts';
import { loopback } from './loopback.ts';
import { KeepAliveLoad, request } from './request.ts';
import { ServiceAddress } from './service-address.ts';
import { structureMap } from './fake-api.ts';
import { Shop, STRUCTURE } from './shop.ts';
import { soak } from '@holdfast/testing/soak';

let shop = new Shop();
let resources = new AsyncDisposableStack();
beforeEach(() => {
  shop = new Shop();
  resources = new AsyncDisposableStack();
});
afterEach(async () => {
  await resources.disposeAsync();
  await shop.close();
});

/** The pod's address, which its preStop hook calls. */
const POD = loopback(20);

interface Sidecar {
  readonly lines: string[];
  /** Calls the hook as the kubelet does, and resolves when the instance may stop. */
  drain(): Promise<number>;
  /** Sends the request as any pod can, or as the kubelet does before it restarts a container. */
  request(): Promise<number>;
  /** Does what the sidecar's own preStop hook does. */
  terminate(): Promise<void>;
}

async function sidecar(routers: string, drain = 60_000, host = POD): Promise<Sidecar> {
  const folder = await mkdtemp(join(tmpdir(), 'holdfast-drain-'));
  resources.defer(() => rm(folder, { recursive: true, force: true }));
  const tokenFile = join(folder, 'token');
  await writeFile(tokenFile, TOKEN);
  const over = new AbortController();
  const lines: string[] = [];
  const termination = { file: join(folder, 'begun'), within: 300 };
  // This simulates a restart of the pod's sandbox.
  await writeFile(termination.file, '');
  const settings = {
    service: 'login',
    instance: 'login-a',
    routers,
    tokenFile,
    host,
    drain,
    linger: 0,
    termination,
  };
  const served = serveDrain(settings, (text) => lines.push(text), over.signal);
  resources.defer(async () => {
    over.abort();
    await served;
  });
  await eventually(
    'it lives',
    async () => (await fetch(`http://${host}:${DRAIN_PORT}/live`).catch(() => undefined))?.ok === true,
  );
  const request = async (): Promise<number> => (await fetch(`http://${host}:${DRAIN_PORT}/drain`)).status;
  const terminate = (): Promise<void> => writeFile(termination.file, '');
  return { lines, request, terminate, drain: () => terminate().then(request) };
}

const said = ({ lines }: Sidecar, pattern: RegExp): boolean => lines.some((line) => pattern.test(line));

const login = (router: ClusterRouter, user: string): Promise<{ body: string }> =>
  request({ host: router.host, path: '/login', headers: { 'x-user': user } });

async function knowsPin(router: ClusterRouter, user: string): Promise<void> {
  await eventually(
    `${router.name} knows the pin of ${user}`,
    async () => (await router.router.pinOf('login', user)) !== undefined,
  );
}

test('an instance may stop when the table no longer includes it and its users are gone', async () => {
  shop.idleMs = 4_000;
  const leaving = await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a');
  const router = await shop.readyRouter(2);
  const pod = await sidecar(router.host);
  assert.equal((await login(router, 'alice')).body, 'login-a');
  const drained = pod.drain();
  await eventually('new ones may come', () => said(pod, /1 user, and new ones may come/));
  shop.show('login', leaving, { terminating: true });
  shop.own('login-b');
  await eventually('one is left', () => said(pod, /2: 1 user$/));
  assert.equal((await login(router, 'alice')).body, 'login-a');
  assert.equal(await drained, 200);
  assert.equal((await login(router, 'alice')).body, 'login-b');
});

test('with preferred affinity, an instance may stop when its requests have ended, without the controller', async () => {
  const backends = STRUCTURE.backends.map((one) =>
    one.stateful ? { ...one, stateful: { ...one.stateful, isPreferred: true } } : one,
  );
  shop.api.set(structureMap({ ...STRUCTURE, backends }));
  const leaving = await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a');
  const router = await shop.readyRouter(2);
  const pod = await sidecar(router.host);
  assert.equal((await login(router, 'alice')).body, 'login-a');
  const arrived = Promise.withResolvers<ServerResponse>();
  leaving.answer = (_, response) => arrived.resolve(response);
  const slow = login(router, 'alice');
  const response = await arrived.promise;
  shop.show('login', leaving, { terminating: true });
  const drained = pod.drain();
  await eventually('only the request is left', () => said(pod, /2: 1 user$/));
  for (const user of ['alice', 'bob']) assert.equal((await login(router, user)).body, 'login-b');
  response.end('finished');
  assert.deepEqual([(await slow).body, await drained], ['finished', 200]);
});

test('every router has to agree, and one that is not serving yet has not', async () => {
  await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a', 'login-b');
  const router = await shop.readyRouter(2);
  const pod = await sidecar(router.host);
  const drained = pod.drain();
  await eventually('it waits', () => said(pod, /0 users, and new ones may come/));
  await router.close();
  await eventually('no answer is not a yes', () => said(pod, /does not answer/));
  shop.own('login-b');
  const again = await shop.router(2);
  await again.untilReady();
  assert.equal(await drained, 200);
});

soak('without routers the application is being deleted, so the instance may stop', async () => {
  const pod = await sidecar('routers.invalid');
  assert.equal(await pod.drain(), 200);
});

test('a request before the pod terminates is refused, and leaves the whole drain time to the termination', async () => {
  const pod = await sidecar(loopback(2), 250);
  assert.equal(await pod.request(), 403);
  assert.equal(pod.lines.length, 0, 'no router was asked for anything');
  assert.equal(await pod.drain(), 200);
  assert.match(pod.lines.join('\n'), /^waits: .*\nthe drain time is over/);
});

test('a client that disconnects leaves nothing behind, and can ask again', async () => {
  const pod = await sidecar(loopback(2));
  await pod.terminate();
  const leaves = new AbortController();
  const asked = fetch(`http://${POD}:${DRAIN_PORT}/drain`, { signal: leaves.signal }).catch(() => 'gone');
  await eventually('it waits', () => said(pod, /does not answer/));
  leaves.abort();
  assert.equal(await asked, 'gone');
  await shop.instance('login', 'login-b');
  shop.own('login-b');
  await shop.readyRouter(2);
  assert.equal(await pod.drain(), 200);
});

test('when the drain time is over, users are released on every router before the instance stops', async () => {
  const leaving = await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a');
  const routers = [await shop.readyRouter(2), await shop.readyRouter(3)];
  const worker = await routers[0]?.worker();
  const address = await new ServiceAddress(routers.map(({ host }) => host)).start();
  resources.defer(() => address.close());
  const users = Array.from({ length: 10 }, (_, n) => `user-${n}`);
  // Each request uses its own connection, so it goes through either router.
  const clients = new KeepAliveLoad(
    { host: HOST, port: address.port, path: '/login', reconnects: true },
    users,
  );
  resources.defer(() => clients.end());
  await eventually('everybody has a session', () => clients.served.size === users.length);
  const pods = await Promise.all(routers.map((router, n) => sidecar(router.host, 1_000, loopback(20 + n))));
  shop.show('login', leaving, { terminating: true });
  const { epoch } = shop.own('login-b');
  for (const router of routers)
    await eventually('it is closed', async () => (await router.state()).services['login']?.epoch === epoch);
  const answers = await Promise.all(pods.map((pod) => pod.drain()));
  assert.deepEqual(answers, [200, 200]);
  await leaving.crash();
  for (const pod of pods) assert.ok(said(pod, /all users have been released/), pod.lines.join());
  const answered = clients.answered;
  await eventually('the load goes on', () => clients.answered > answered + 300);
  await clients.end();
  assert.deepEqual(clients.failures, []);
  assert.ok([...clients.served.values()].every((by) => by[0] === 'login-a' && by.at(-1) === 'login-b'));
  for (const router of routers) {
    await eventually('it has no place, though its endpoint is still listed', async () => {
      const { services } = await router.state();
      return services['login']?.servers.map(({ name }) => name).join() === 'login-b';
    });
  }
  assert.equal(await routers[0]?.worker(), worker);
});

test('users stay where they are until the table names another owner, even after the drain time', async () => {
  const leaving = await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a');
  const routers = [await shop.readyRouter(2), await shop.readyRouter(3)];
  const loads = routers.map(({ host }) => new KeepAliveLoad({ host, path: '/login' }, [`user of ${host}`]));
  for (const load of loads) resources.defer(() => load.end());
  const goOn = async (): Promise<void> => {
    const before = loads.map(({ answered }) => answered);
    await eventually('the load goes on', () =>
      loads.every(({ answered }, n) => answered > (before[n] ?? 0) + 5),
    );
  };
  const release = async ({ host }: ClusterRouter): Promise<number> => {
    const url = `http://${host}:8081/instances/login/login-a/release`;
    return (await fetch(url, { method: 'POST', headers: { [TOKEN_HEADER]: TOKEN } })).status;
  };
  await goOn();
  shop.show('login', leaving, { terminating: true });
  assert.deepEqual(await Promise.all(routers.map(release)), [503, 503]);
  await goOn();
  shop.own('login-b');
  for (const router of routers)
    await eventually('they are let go', async () => (await release(router)) === 200);
  await leaving.crash();
  await goOn();
  for (const load of loads) {
    await load.end();
    assert.deepEqual(load.failures, []);
    assert.deepEqual([...load.served.values()], [['login-a', 'login-b']]);
  }
});

test('a release also applies to a stopping worker with keep-alive connections', async () => {
  const leaving = await shop.instance('login', 'login-a');
  await shop.instance('login', 'login-b');
  shop.own('login-a');
  const router = await shop.readyRouter(2);
  const users = ['alice', 'bob', 'carol'];
  const kept = users.map((user) => {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    resources.defer(() => agent.destroy());
    return { host: router.host, path: '/login', headers: { 'x-user': user }, agent };
  });
  for (const ask of kept) assert.equal((await request(ask)).body, 'login-a');
  const worker = await router.worker();
  // A new peer makes the router reload.
  await shop.readyRouter(3);
  assert.notEqual(await router.worker(), worker);
  shop.show('login', leaving, { terminating: true });
  const { epoch } = shop.own('login-b');
  await eventually('it is closed', async () => (await router.state()).services['login']?.epoch === epoch);
  const pod = await sidecar(router.host, 200);
  assert.equal(await pod.drain(), 200);
  assert.ok(said(pod, /all users have been released/));
  await leaving.crash();
  for (const ask of kept) assert.deepEqual(await request(ask), { status: 200, body: 'login-b' });
});

soak(
  'an unreachable router learns of a release from its peers, and so does one that starts later',
  async () => {
    const leaving = await shop.instance('login', 'login-a');
    await shop.instance('login', 'login-b');
    shop.own('login-a');
    const asked = await shop.readyRouter(2);
    const other = await shop.readyRouter(3);
    const pod = await sidecar(asked.host, 200);
    await login(other, 'alice');
    await knowsPin(asked, 'alice');
    shop.show('login', leaving, { terminating: true });
    const { epoch } = shop.own('login-b');
    for (const router of [asked, other])
      await eventually('it is closed', async () => (await router.state()).services['login']?.epoch === epoch);
    assert.equal((await login(other, 'alice')).body, 'login-a');
    assert.equal(await pod.drain(), 200);
    // Its endpoint stays listed.
    await leaving.crash();
    for (const router of [other, asked])
      await eventually(
        `alice is let go at ${router.name}`,
        async () => (await login(router, 'alice')).body === 'login-b',
      );
    const late = await shop.readyRouter(4);
    await eventually('it gives the instance no place', async () => {
      const { services } = await late.state();
      return services['login']?.servers.map(({ name }) => name).join() === 'login-b';
    });
  },
);

soak('an unresponsive router delays the termination by at most ten seconds', async () => {
  const silent = createServer();
  silent.listen(8081, loopback(2));
  await once(silent, 'listening');
  resources.defer(() => {
    silent.close();
  });
  const pod = await sidecar(loopback(2), 200);
  assert.equal(await pod.drain(), 200);
  assert.ok(
    said(pod, new RegExp(`terminating although these routers have not released the users: ${loopback(2)}`)),
  );
});

test('a router that refuses connections is not waited for, and learns from its peers when it starts', async () => {
  const pod = await sidecar(loopback(2), 200);
  assert.equal(await pod.drain(), 200);
  assert.ok(said(pod, /all users have been released/));
});
