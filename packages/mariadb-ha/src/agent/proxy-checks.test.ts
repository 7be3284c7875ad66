import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkMember, parseCheck, type CheckedMember } from './proxy-checks.ts';
import { ProxyRoutes } from './proxy-routes.ts';

const STATE = 'UP; address=10.0.0.1; port=3306; name=replicas/db-1; node=a';
const CHECK = `GET /replica?behind=10 HTTP/1.1\r\nhost: agent\r\nconnection: close\r\nx-haproxy-server-state: ${STATE}\r\n\r\n`;

test('only a single complete health check bypasses the HTTP server', () => {
  assert.deepEqual(parseCheck(CHECK, 'a'), {
    path: '/replica',
    behind: '10',
    serverState: STATE,
    proxy: 'a',
  });
  const parts = Array.from({ length: CHECK.length }, (_, length) => CHECK.slice(0, length));
  const others = [
    CHECK + CHECK,
    CHECK.replace('/replica', '/copy'),
    CHECK.replace('close', 'keep-alive'),
    CHECK.replace('x-haproxy', 'x-other'),
  ];
  for (const text of [...parts, ...others]) assert.equal(parseCheck(text, 'a'), undefined, text);
});

test("a replica's check is held only while the proxy's verdict is right and undisputed", async (t) => {
  const whileResting = t.mock.fn(async () => undefined);
  const member: CheckedMember = {
    untilPrimary: async () => undefined,
    whileResting,
    acceptsWrites: false,
    proxies: new ProxyRoutes(() => 0),
    coWriter: 'down',
    differs: false,
    noteLag: () => 0,
    recentState: async () => ({ role: 'replica', applies: true, behind: 0 }),
  };
  for (const verdict of ['DOWN', 'UP 1/2', 'NOLB', 'UP']) {
    await checkMember(member, 'db-1', {
      path: '/replica',
      behind: undefined,
      serverState: STATE.replace('UP', verdict),
      proxy: 'a',
    });
    assert.equal(whileResting.mock.callCount(), verdict === 'UP' ? 1 : 0, verdict);
  }
});

test("the primary's check is held only while it is undisputed, and tells the state after the wait", async () => {
  const member = {
    untilPrimary: async () => undefined,
    whileResting: async () => {
      member.acceptsWrites = false;
    },
    acceptsWrites: true as boolean,
    proxies: new ProxyRoutes(() => 0),
    coWriter: 'down',
    differs: false,
    noteLag: () => 0,
    recentState: async () => ({ role: 'primary' }),
  } satisfies CheckedMember;
  const status = async (verdict: string): Promise<number> => {
    const check = {
      path: '/primary',
      behind: undefined,
      serverState: STATE.replace('UP', verdict),
      proxy: 'a',
    };
    return (await checkMember(member, 'db-1', check))[1];
  };
  assert.deepEqual([await status('DOWN'), await status('UP 1/2'), await status('UP')], [200, 200, 503]);
});

test('a check drains a replica that is behind, and fails for one that differs or stays behind', async () => {
  const member: CheckedMember = {
    untilPrimary: async () => undefined,
    whileResting: async () => undefined,
    acceptsWrites: true,
    proxies: new ProxyRoutes(() => 0),
    coWriter: 'up',
    differs: false,
    noteLag: () => 0,
    recentState: async () => ({ role: 'replica', applies: true, behind: 5 }),
  };
  const status = async (self: string, path: string, behind?: string): Promise<number> =>
    (await checkMember(member, self, { path, behind, serverState: STATE, proxy: 'a' }))[1];
  for (const path of ['/primary', '/writer', '/replica'])
    assert.deepEqual([await status('db-1', path), await status('db-2', path)], [200, 503]);
  assert.equal(await status('db-1', '/replica', '4'), 404);
  assert.equal(member.proxies.count, 1);
  const check = { path: '/replica', behind: undefined, serverState: STATE, proxy: 'a' };
  assert.deepEqual(await checkMember({ ...member, differs: true }, 'db-1', check), ['differs', 503]);
  const stale = { ...member, noteLag: () => 31_000 };
  assert.deepEqual(await checkMember(stale, 'db-1', { ...check, behind: '4' }), ['behind', 503]);
});
