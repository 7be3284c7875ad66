/**
 * A single server becomes a Galera cluster with its data. The cluster survives the loss of a server, and recovers when
 * all have stopped.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { isAlive, type ProcessIdentity } from '@holdfast/base/processes';
import { identityFile } from '@holdfast/machine/testing';
import { GROUP_CERTIFICATE } from '@holdfast/mariadb-ha/accounts';
import { assertOrderAndTime } from '@holdfast/mariadb-ha/testing/order-and-time';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { primaryOf, query, succeeds, urlOf } from './database.ts';

const file = (topology: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${topology}, memory: 32Mi }
`;
const MEMBERS = ['database', 'database-2', 'database-3'];

/** Kills the server, unless it has already exited. */
function kill(app: AppFolder, id: string): void {
  const text = readFileSync(identityFile(app.state, id), 'utf8');
  const identity = JSON.parse(text) as ProcessIdentity;
  if (isAlive(identity)) process.kill(identity.pid, 'SIGKILL');
}

/** Whether a Galera server accepts a peer that presents this certificate. */
async function speaksTo(app: AppFolder, pem: string | undefined): Promise<boolean> {
  const record = readFileSync(join(app.state.processes, 'database.json'), 'utf8');
  const { groupPorts: [port = 0] = [] } = JSON.parse(record) as { groupPorts?: number[] };
  const identity = pem === undefined ? {} : { key: pem, cert: pem };
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ...identity });
  const { promise, resolve } = Promise.withResolvers<boolean>();
  socket.once('data', () => resolve(true));
  for (const end of ['error', 'close']) socket.once(end, () => resolve(false));
  return promise.finally(() => socket.destroy());
}

test('a Galera cluster keeps its writes when its writer stops, and when all servers stop', async () => {
  await using app = await AppFolder.create(file('single'));
  await app.must('up', '--detach');
  const single = await urlOf(app);
  await query(single, 'CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY)');
  await query(single, 'INSERT INTO item VALUES ()');

  await writeFile(join(app.path, 'holdfast.yaml'), file('galera'));
  await app.must('up');
  const writes = await urlOf(app);
  const reads = await urlOf(app, 'migrator', '--read');
  await eventually('all servers have a part in it', async () => {
    const { members = [] } = (await app.status()).database;
    return members.every(({ state }) => state === 'ready');
  });
  const { members = [] } = (await app.status()).database;
  assert.deepEqual(
    members.map(({ id }) => id),
    MEMBERS,
  );
  assert.deepEqual(members.map(({ role }) => role).toSorted(), ['primary', 'replica', 'replica']);
  const [cluster = ''] = (members[0]?.gtid ?? '').split(':');
  assert.match(cluster, /^[0-9a-f-]{36}$/);
  await query(writes, 'INSERT INTO item VALUES ()');
  await assert.rejects(query(reads, 'INSERT INTO item VALUES ()'), /read-only/);
  await assertOrderAndTime({ writes, reads }, 'galera');

  const group = readFileSync(join(app.state.generated, 'database', GROUP_CERTIFICATE), 'utf8');
  assert.equal(await speaksTo(app, group), true);
  assert.equal(await speaksTo(app, undefined), false, 'who is no member gets nothing');
  assert.equal(await speaksTo(app, makeGroupCertificate()), false, 'nor does a member of another cluster');

  // A table with a computed default holds a failover until the servers are compared.
  await app.must('database', 'verify');
  const first = (await primaryOf(app)) ?? assert.fail('nobody takes writes');
  kill(app, first);
  await eventually('another server takes writes', async () => {
    const writer = await primaryOf(app);
    return writer !== undefined && writer !== first && succeeds(query(writes, 'INSERT INTO item VALUES ()'));
  });
  assert.deepEqual(await query(writes, 'SELECT id FROM item'), [{ id: 1 }, { id: 2 }, { id: 3 }]);

  for (const id of MEMBERS) kill(app, id);
  await eventually('the cluster is back', () => succeeds(query(writes, 'INSERT INTO item VALUES ()')));
  assert.equal((await query(writes, 'SELECT id FROM item')).length, 4);
  await eventually('it is the same cluster', async () => {
    const writer = (await app.status()).database.members?.find(({ role }) => role === 'primary');
    return writer?.gtid?.startsWith(cluster) === true;
  });
});
