import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeClient } from '../../kube/kube-client.ts';
import { replicationState } from '../database/members.ts';
import { withAgentReports } from './agent-reports.ts';

test('servers on a cluster are shown with position, lag and trouble, and as they are where their agent can’t be asked', async () => {
  const said = { role: 'replica', gtid: '0-1-7', behind: 3, problem: 'flow control' };
  const raw = (_: string, path: string): Promise<unknown> =>
    Promise.resolve({
      status: path.endsWith('/namespaces/team/pods/db-1:8081/proxy/member') ? 200 : 403,
      body: Buffer.from(JSON.stringify(said)),
    });
  const client = { raw: (method: string, path: string) => raw(method, decodeURIComponent(path)) };
  const lost = { id: 'db-0', role: 'primary', state: 'unready', problem: 'node 1 does not answer' } as const;
  const other = { id: 'db-1', role: 'replica', state: 'ready' } as const;
  const database = { topology: 'galera', state: 'ready', members: [lost, other] } as const;
  const { members = [] } = await withAgentReports(database, client as Pick<KubeClient, 'raw'>, 'team');
  assert.deepEqual(members, [lost, { ...other, ...said }]);
  assert.deepEqual(members.map(replicationState), ['', '0-1-7, 3 s behind']);
});

test('a single server on a cluster is shown with a warning when its volume fills up', async () => {
  const body = Buffer.from(JSON.stringify({ volume: { size: 100, used: 85, free: 15 } }));
  const raw = (_: string, path: string): Promise<unknown> =>
    Promise.resolve({ status: path.endsWith('/proxy/state') ? 200 : 404, body });
  const database = {
    topology: 'single',
    state: 'ready',
    members: [{ id: 'db-0', role: 'primary', state: 'ready' }],
  } as const;
  const { members = [] } = await withAgentReports(database, { raw } as Pick<KubeClient, 'raw'>, 'team');
  assert.match(String(members[0]?.warnings), /85 % full/);
});
