import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { afterEach, beforeEach, test } from 'node:test';
import { eventually } from '@holdfast/router/testing/haproxy';
import type { ClusterRouter } from './cluster-router.ts';
import { FarInstance } from './far-instance.ts';
import { request } from './request.ts';
import { Shop } from './shop.ts';

let shop = new Shop();
let resources = new AsyncDisposableStack();
beforeEach(() => {
  shop = new Shop();
  resources = new AsyncDisposableStack();
});
afterEach(async () => {
  await shop.close();
  await resources.disposeAsync();
});

async function farInstance(name: string, number: number): Promise<FarInstance> {
  const instance = new FarInstance(name, number);
  resources.defer(() => instance.close());
  await instance.start();
  shop.show('login', instance, { host: instance.host });
  return instance;
}

/** Starts a request whose outcome can be inspected. */
function inFlight(
  { host }: ClusterRouter,
  user: string,
  path: string,
  agent?: Agent,
): { over: string | undefined } {
  const flight: { over: string | undefined } = { over: undefined };
  const headers = { 'x-user': user };
  request({ host, path, headers, ...(agent === undefined ? {} : { agent }) }).then(
    ({ status, body }) => (flight.over = `${status} ${body.trim()}`),
    (error: unknown) => (flight.over = String(error)),
  );
  return flight;
}

async function requestsAt(router: ClusterRouter, name: string): Promise<number> {
  const { services } = await router.state();
  return services['login']?.servers.find((server) => server.name === name)?.requests ?? 0;
}

/** Makes the instance the owner of all slots. */
async function own(router: ClusterRouter, { name }: FarInstance): Promise<void> {
  const table = shop.own(name);
  await eventually('the table is active', async () => {
    const { services } = await router.state();
    return services['login']?.epoch === table.epoch;
  });
}

test('requests in flight to a dead node are aborted soon, and those to a frozen instance continue', async () => {
  const router = await shop.readyRouter(2);
  const frozen = await farInstance('login-a', 0);
  const deaf = await farInstance('login-b', 1);
  const mute = await farInstance('login-c', 2);
  await own(router, frozen);
  const asAlice = { host: router.host, path: '/login', headers: { 'x-user': 'alice' } };
  assert.equal((await request(asAlice)).body, frozen.name);
  const waits = inFlight(router, 'alice', '/login/hold');
  await eventually('alice is heard', async () => (await requestsAt(router, frozen.name)) === 1);
  await own(router, mute);
  const heard = inFlight(router, 'bob', '/login/hold');
  await eventually('bob is heard', async () => (await requestsAt(router, mute.name)) === 1);
  await own(router, deaf);
  // The user's connections, to the router and from there to the instance, are kept alive and reused.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  resources.defer(() => agent.destroy());
  for (const path of ['/login', '/login']) {
    const ask = { host: router.host, path, headers: { 'x-user': 'carol' }, agent };
    assert.equal((await request(ask)).body, deaf.name);
  }
  frozen.signal('SIGSTOP');
  await deaf.die();
  await mute.die();
  const unheard = inFlight(router, 'carol', '/login', agent);
  await eventually('what was never heard is over', () => unheard.over !== undefined);
  await eventually('what was heard and never answered is over', () => heard.over !== undefined);
  assert.equal(waits.over, undefined);
  // By now the health checks have failed for several seconds.
  const late = inFlight(router, 'alice', '/login');
  await eventually('she is sent there as ever', async () => (await requestsAt(router, frozen.name)) === 2);
  frozen.signal('SIGCONT');
  frozen.signal('SIGUSR2');
  await eventually(
    'both are answered after all',
    () => waits.over === '200 login-a' && late.over === '200 login-a',
  );
});
