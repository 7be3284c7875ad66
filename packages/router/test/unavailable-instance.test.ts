/** Where a real HAProxy sends users while an instance is down or draining, before the owner table has changed. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ADDRESS_KEY } from '@holdfast/sessions/protocol';
import { equallyWeighted } from '../src/tables/member.ts';
import { steadyTable } from '../src/tables/steady.ts';
import { eventually, HOST, TestInstance, TestRouter } from './haproxy.ts';
import { ask, askAs } from './load.ts';

const resources = new AsyncDisposableStack();
const NAMES = ['one', 'two', 'three'];
let router: TestRouter;
let sick: TestInstance;

before(async () => {
  const instances = await Promise.all(NAMES.map((name) => new TestInstance(name).start()));
  for (const instance of instances) resources.defer(() => instance.crash());
  sick = instances[0] ?? assert.fail();
  router = await TestRouter.create();
  resources.defer(() => router.close());
  const servers = instances.map(
    ({ name, port }, index) => ({ name, id: index + 1, host: HOST, port, state: 'ready' }) as const,
  );
  const stateful = { key: { kind: 'header', name: 'x-user' }, idleMs: 600_000 } as const;
  const backends = Object.entries({
    strict: stateful,
    preferred: { ...stateful, isPreferred: true },
    address: { ...stateful, key: ADDRESS_KEY },
  }).map(([service, options]) => ({ service, readyPath: '/ready', servers, stateful: options }));
  const routes = backends.map(({ service }) => ({ path: `/${service}`, service }));
  const tables = backends.map(({ service }) => steadyTable(undefined, service, equallyWeighted(NAMES)));
  await router.writeFiles({ routes, backends, trustedProxies: [HOST] }, 'first', tables);
  await router.start('first');
});
after(() => resources.disposeAsync());

/** Returns the instance, or else the status, that each of 60 users gets. */
async function visit(service: string, group: string): Promise<string[]> {
  const users = Array.from({ length: 60 }, (_, index) => `${group}-${index}`);
  const answers = await Promise.all(users.map((user) => askAs(router.port, user, { path: `/${service}` })));
  return answers.map(({ status, body }) => (status === 200 ? body : String(status)));
}

async function setReady(isReady: boolean): Promise<void> {
  sick.ready = isReady;
  await eventually('the router has noticed', async () => {
    const { backends } = await router.router.observe();
    return Object.values(backends).every(({ servers }) => servers[0]?.up === isReady);
  });
}

const others = (instances: readonly string[]): Set<string> =>
  new Set(instances.filter((name) => name !== 'one'));

test('a new user avoids an instance that is down, and a user with a session there gets no other', async () => {
  const known = await visit('strict', 'known');
  assert.ok(known.includes('one'));
  await setReady(false);
  assert.deepEqual(
    await visit('strict', 'known'),
    known.map((name) => (name === 'one' ? '503' : name)),
  );
  const newcomers = await visit('strict', 'new');
  assert.deepEqual(new Set(newcomers), others(NAMES));
  await setReady(true);
  assert.deepEqual(await visit('strict', 'known'), known);
  assert.deepEqual(await visit('strict', 'new'), newcomers);
});

test('with preferred affinity, a user has one stand-in while their instance is down or draining, and then returns', async () => {
  const own = await visit('preferred', 'known');
  assert.ok(own.includes('one'));
  const outages = [
    { begin: () => setReady(false), end: () => setReady(true) },
    {
      begin: () => router.router.drainServer('preferred', 'one'),
      end: () => router.router.readyServer('preferred', 'one').then(() => setReady(true)),
    },
  ];
  for (const [index, { begin, end }] of outages.entries()) {
    await begin();
    const meanwhile = await visit('preferred', 'known');
    assert.deepEqual(new Set(meanwhile), others(NAMES));
    assert.ok(own.every((name, user) => name === 'one' || name === meanwhile[user]));
    assert.deepEqual(await visit('preferred', 'known'), meanwhile);
    assert.deepEqual(new Set(await visit('preferred', `new-${index}`)), others(NAMES));
    await end();
    assert.deepEqual(await visit('preferred', 'known'), own);
  }
});

test("the address key is the client's as a trusted proxy reports it, whatever the client claims", async () => {
  const instancesOf = async (chains: readonly string[]): Promise<Set<string>> => {
    const answers = chains.map((chain) =>
      ask(router.port, { path: '/address', headers: { 'x-forwarded-for': chain } }),
    );
    return new Set((await Promise.all(answers)).map(({ body }) => body));
  };
  const addresses = Array.from({ length: 40 }, (_, index) => `192.0.2.${index}`);
  assert.deepEqual(await instancesOf(addresses), new Set(NAMES));
  assert.equal((await instancesOf(addresses.map((claimed) => `${claimed}, 198.51.100.7`))).size, 1);
});

test('with preferred affinity, no request fails in the moment after a crash', async () => {
  await sick.crash();
  assert.deepEqual(new Set(await visit('preferred', 'known')), others(NAMES));
});
