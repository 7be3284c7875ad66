import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { client, overHttp } from '@holdfast/base/calls';
import { ACTIVITY_PATH, PROOF_HEADER, watchProof } from '@holdfast/mariadb/activity';
import { sendReport } from '@holdfast/sql-proxy/statistics';
import { activityApi, type AgentActivity } from './activity-api.ts';
import { routeListener } from './routes.ts';

test('a service reports only as itself, and only the migrator may read', async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-activity-'));
  for (const user of ['holdfast', 'holdfast-migrator', 'holdfast-service-web'])
    await writeFile(join(folder.path, user), `of ${user}`);
  const routes = activityApi({
    database: 'app',
    accountsFolder: folder.path,
    dataFolder: folder.path,
    scratchFolder: folder.path,
  });
  const server = createServer(routeListener(routes)).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const agent = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  for (const [password, time] of [
    ['of holdfast-service-web', 3],
    ['of holdfast-migrator', 2],
    ['wrong', 1],
  ] as const)
    await sendReport([agent], password, {
      service: 'wiki',
      span: 1,
      statements: [{ version: 'a', shape: 'DO ?', count: 1, time, buckets: { '-27': 1 } }],
    });
  const read = (password: string) =>
    client<AgentActivity>(
      overHttp({
        ...agent,
        path: ACTIVITY_PATH,
        agent: false,
        headers: { [PROOF_HEADER]: watchProof(password) },
      }),
    ).queries({ span: 1e9, limit: 9 });
  assert.deepEqual(
    (await read('of holdfast-migrator')).queries.map(({ service, time }) => [service, time]),
    [
      ['web', 3],
      ['wiki', 2],
    ],
  );
  await assert.rejects(read('of holdfast-service-web'), /only for the migrator/);
});
