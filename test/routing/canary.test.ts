/** Which version HAProxy gives a request to during a canary. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { slotOf, slotsOfShare } from '../../src/protocol/slot.ts';
import type { CanarySpec } from '../../src/routing/router/config/router-spec.ts';
import { HOST, TestInstance, TestRouter } from '../support/haproxy.ts';
import { ask } from './load.ts';

const USERS = Array.from({ length: 30 }, (_, n) => `user-${n}`);
const isDue = (user: string): boolean => slotOf(user) < slotsOfShare(50);

async function routerWith(t: TestContext, change: Partial<CanarySpec>) {
  const servers = [];
  for (const [at, name] of ['old', 'new', 'down', 'disabled'].entries()) {
    const instance = await new TestInstance(name).start();
    instance.answer = (_, response) => void response.end(name);
    t.after(() => instance.crash());
    servers.push({
      name,
      id: at + 1,
      host: HOST,
      port: instance.port,
      state: at < 2 ? ('ready' as const) : ('drain' as const),
    });
  }
  const canary = { instances: ['down', 'new', 'disabled'], share: 50, id: 'id', token: 'token', ...change };
  const backends = [{ service: 'web', readyPath: '/ready', servers, split: { balanced: ['old'], canary } }];
  const router = await TestRouter.create();
  t.after(() => router.close());
  await router.writeFiles({ routes: [{ path: '/', service: 'web' }], backends }, 'first', []);
  await router.start('first');
  return async (headers: Record<string, string>, path = '/') =>
    (await ask(router.port, { headers, path })).body;
}

test('a browser moves with its next page, and a router at an earlier step does not send it back', async (t) => {
  const version = await routerWith(t, {});
  const [due, later] = [USERS.find(isDue), USERS.find((user) => !isDue(user))];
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
  const version = await routerWith(t, { userHeader: 'x-user' });
  for (const user of USERS) assert.equal(await version({ 'x-user': user }), isDue(user) ? 'new' : 'old');
  assert.equal(await version({}), 'old');
});
