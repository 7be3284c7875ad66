import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { ChildWatch } from '@holdfast/base/liveness';
import { PROOF_HEADER, provesWatch, watchProof } from '@holdfast/mariadb/activity';
import { agentApi } from './agent-api.ts';
import { agentStateSchema, type AgentState } from './agent-state.ts';
import { routeListener } from './routes.ts';

const MIGRATOR = { user: 'migrator', password: 'new', also: ['old'] };

async function request(
  path: string,
  state: AgentState,
  init?: RequestInit,
): Promise<{ status: number; text: string }> {
  const routes = agentApi({
    member: undefined,
    children: new ChildWatch(() => undefined),
    updateFeed: undefined,
    applicationAccounts: () => [MIGRATOR],
    state: () => Promise.resolve(state),
    metrics: () => Promise.resolve(''),
    confirmedEventHold: async () => undefined,
    mayWatch: (proof) => provesWatch(proof, MIGRATOR),
    watch: () => Promise.resolve(undefined),
  });
  await using server = createServer(routeListener(routes)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, init);
  return { status: response.status, text: await response.text() };
}

test('it is ready only when the server is, and otherwise says why', async () => {
  assert.equal((await request('/ready', { state: 'ready', starts: 1 })).status, 200);
  assert.deepEqual(await request('/ready', { state: 'failing', starts: 2, problem: 'the volume is full' }), {
    status: 503,
    text: 'failing: the volume is full',
  });
});

test('it is live while the server is not', async () => {
  for (const state of ['starting', 'unready', 'failing', 'stopping'] as const)
    assert.equal((await request('/live', { state, starts: 1 })).status, 200);
});

test("an unknown path is not found, and the members' paths need the certificate", async () => {
  const state = { state: 'ready', starts: 1 } as const;
  assert.equal((await request('/constructor', state)).status, 404);
  assert.equal((await request('/live', state, { method: 'POST' })).status, 404);
  for (const path of ['/logged', '/events', '/copy']) assert.equal((await request(path, state)).status, 403);
  assert.equal((await request('/compare', state, { method: 'POST', body: '{}' })).status, 403);
});

test('the state can be read back', async () => {
  const state: AgentState = {
    state: 'ready',
    starts: 1,
    accounts: { names: ['holdfast'], digest: 'abc' },
    volume: { size: 10, free: 5, used: 5 },
    version: '10.11.19',
  };
  assert.deepEqual(agentStateSchema.parse(JSON.parse((await request('/state', state)).text)), state);
});

test("watching statements needs the migrator's password, and is limited in time", async () => {
  const status = async (proof: string, ms = 100): Promise<number> => {
    const init = { method: 'POST', headers: { [PROOF_HEADER]: proof } };
    return (await request(`/watch?for=${ms}`, { state: 'unready', starts: 1 }, init)).status;
  };
  for (const wrong of ['', 'new', watchProof('other')]) assert.equal(await status(wrong), 403);
  for (const password of ['new', 'old']) assert.equal(await status(watchProof(password)), 503);
  assert.equal(await status(watchProof('new'), 3_600_000), 400);
});
