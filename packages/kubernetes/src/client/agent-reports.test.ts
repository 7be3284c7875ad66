import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicationState } from '@holdfast/client/database';
import { HEALTHY } from '@holdfast/engine/testing/statuses';
import { withAgentReports } from './agent-reports.ts';

/** An API server that forwards no ports, and proxies only one path. */
const proxying = (end: string, answer: object) => ({
  forward: () => Promise.reject(new Error('forbidden')),
  open: (_: string, path: string) =>
    Promise.resolve(Response.json(answer, { status: decodeURIComponent(path).endsWith(end) ? 200 : 403 })),
});

test('servers on a cluster are shown with position, lag and problems, and unchanged if their agent is unreachable', async () => {
  const said = { role: 'replica', gtid: '0-1-7', behind: 3, problem: 'flow control' };
  const client = proxying('/namespaces/team/pods/db-1:8081/proxy/member', said);
  const lost = { id: 'db-0', role: 'primary', state: 'unready', problem: 'node 1 does not answer' } as const;
  const other = { id: 'db-1', role: 'replica', state: 'ready' } as const;
  const database = { topology: 'galera', state: 'ready', members: [lost, other] } as const;
  const { members = [] } = await withAgentReports(database, client, 'team');
  assert.deepEqual(members, [lost, { ...other, ...said }]);
  assert.deepEqual(members.map(replicationState), ['', '0-1-7, 3 s behind']);
});

test('a single server on a cluster is shown with a warning when its volume fills up', async () => {
  const client = proxying('/proxy/state', { volume: { size: 100, used: 85, free: 15 } });
  const database = {
    topology: 'single',
    state: 'ready',
    members: [{ id: 'db-0', role: 'primary', state: 'ready' }],
  } as const;
  const { members = [] } = await withAgentReports(database, client, 'team');
  assert.match(String(members[0]?.warnings), /85 % full/);
});

test('a server is not called ready while only the agents of the others respond, or its own says that it is down', async () => {
  const states = async (path: string, role: string): Promise<string[]> => {
    const database = await withAgentReports(HEALTHY.database, proxying(path, { role }), 'team');
    return [database, ...(database.members ?? [])].map(({ state }) => state);
  };
  assert.deepEqual(await states('db-0:8081/proxy/member', 'primary'), ['ready', 'ready', 'unknown']);
  assert.deepEqual(await states('db-1:8081/proxy/member', 'replica'), ['unknown', 'unknown', 'ready']);
  assert.deepEqual(await states('/member', 'down'), ['unready', 'unready', 'unready']);
  assert.deepEqual(await states('/nothing', 'replica'), ['ready', 'ready', 'ready']);
});
