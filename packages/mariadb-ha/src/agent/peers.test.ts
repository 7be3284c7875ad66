/** Agents' requests to each other, over real sockets and without servers. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ChildWatch } from '@holdfast/base/liveness';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { freePort } from '@holdfast/testing/free-port';
import type { MemberState } from '../cluster/member.ts';
import { agentApi, serveAgentApi } from './agent-api.ts';
import type { AgentMember } from './agent-member.ts';
import { Peers } from './peers.ts';
import { checkMember } from './proxy-checks.ts';
import { ProxyRoutes } from './proxy-routes.ts';

const GROUP = makeGroupCertificate();
const HOST = '127.0.0.1';
const DB_2 = { id: 'db-2', host: HOST, port: 1 };
const PROBLEM = "error 1062: Duplicate entry 'ann@example.org' for key 'email'";

interface AgentFacts {
  readonly self?: string;
  readonly certificate?: string;
  readonly problem?: string;
}

/** @returns its port */
async function agent(t: TestContext, { self, certificate, problem = PROBLEM }: AgentFacts): Promise<number> {
  const member: Partial<AgentMember> = {
    acceptsWrites: true,
    proxies: new ProxyRoutes(() => 0),
    state: () => Promise.resolve({ role: 'replica', applies: true, behind: 0, problem }),
    noteLag: () => 0,
    whileResting: async () => undefined,
    recentState: () => Promise.resolve({ role: 'replica', applies: true, behind: 0 }),
    logged: () => Promise.resolve('0-1-7'),
  };
  const unused = (): never => assert.fail('not part of this test');
  const parts = {
    member: member as AgentMember,
    state: unused,
    metrics: unused,
    mayWatch: unused,
    confirmedEventHold: unused,
    watch: unused,
    updateFeed: undefined,
    children: new ChildWatch(() => undefined),
    applicationAccounts: unused,
  };
  const port = await freePort();
  const server = await serveAgentApi(agentApi(parts, self), {
    self,
    port,
    host: HOST,
    certificate: async () => certificate,
    check: (check) => checkMember(parts.member, self, check),
  });
  t.after(() => server.close());
  return port;
}

function knowing(agentPort: number, { certificate = (): string => GROUP } = {}): Peers {
  return new Peers([{ ...DB_2, agentPort }], {
    self: 'db-1',
    coordination: {},
    stretch: () => 60_000,
    certificate: async () => certificate(),
    log: () => undefined,
  });
}

test('a member is trusted with the certificate and its own id', async (t) => {
  const members = knowing(await agent(t, { self: 'db-2', certificate: GROUP }));
  assert.equal((await members.fetchState(DB_2))?.problem, PROBLEM);
  assert.equal(await members.logged('db-2'), '0-1-7');
});

test("anything else at a member's address is not trusted, and is reported", async (t) => {
  const strangers: [AgentFacts, RegExp][] = [
    [{ self: 'db-3', certificate: GROUP }, /another member responds at its address/],
    [{ self: 'db-2', certificate: makeGroupCertificate() }, /its certificate differs/],
    [{ certificate: GROUP }, /another member responds at its address/],
    [{ self: 'db-2' }, /^$/],
  ];
  for (const [facts, warning] of strangers) {
    const members = knowing(await agent(t, facts));
    assert.equal(await members.fetchState(DB_2), undefined);
    await assert.rejects(members.logged('db-2'));
    assert.match(members.warnings.join(), warning);
  }
});

test('an open connection does not outlast the certificate that authenticated it', async (t) => {
  let certificate = GROUP;
  const members = knowing(await agent(t, { self: 'db-2', certificate }), { certificate: () => certificate });
  assert.equal((await members.fetchState(DB_2))?.role, 'replica');
  certificate = makeGroupCertificate();
  assert.equal(await members.fetchState(DB_2), undefined);
});

test('an unauthenticated client learns that a replica has failed, but no row values', async (t) => {
  const problems = [
    PROBLEM,
    `a clone has failed:\n${PROBLEM}`,
    'mariadb failed: ann@example.org; ERROR 1062 (23000)',
  ];
  for (const problem of problems) {
    const port = await agent(t, { self: 'db-2', certificate: GROUP, problem });
    const reported = (await (await fetch(`http://${HOST}:${port}/member`)).json()) as MemberState;
    assert.match(
      reported.problem ?? '',
      /(error 1062|mariadb failed) \(the log of this server has the details\)$/,
    );
    assert.doesNotMatch(JSON.stringify(reported), /ann@/);
  }
});

test('what only members may read is refused over plain HTTP', async (t) => {
  const port = await agent(t, { self: 'db-1', certificate: GROUP });
  for (const path of ['/logged', '/events', '/copy'])
    assert.equal((await fetch(`http://${HOST}:${port}${path}`)).status, 403, path);
});

test('a proxy that checks another member at this address is refused', async (t) => {
  const port = await agent(t, { self: 'db-2', certificate: GROUP });
  for (const path of ['/primary', '/replica']) {
    const check = async (id: string): Promise<number> => {
      const headers = { 'x-haproxy-server-state': `UP; address=${HOST}; port=1; name=primary/${id}; node=a` };
      return (await fetch(`http://${HOST}:${port}${path}`, { headers })).status;
    };
    assert.deepEqual([await check('db-2'), await check('db-3')], [200, 503]);
  }
});
