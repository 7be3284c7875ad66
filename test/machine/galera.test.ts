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
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { isAlive, type ProcessIdentity } from '../../src/base/process-identity.ts';
import { connectionOptions } from '../../src/database/connection-url.ts';
import { GROUP_CERTIFICATE, makeGroupCertificate } from '../../src/database/cluster/group-certificate.ts';
import { identityFile } from '../../src/platform/machine/state/state-folder.ts';
import type { Status } from '../../src/platform/status.ts';
import { assertOrderAndTime } from '../database/order-and-time.ts';
import { AppFolder } from '../support/app-folder.ts';
import { eventually } from '../support/haproxy.ts';
import { services } from '../support/services.ts';

const file = (topology: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${topology}, memory: 32Mi }
`;
const MEMBERS = ['database', 'database-2', 'database-3'];

/** Uses a new connection each time, as a client would after losing one. */
async function ask(url: string, sql: string): Promise<unknown[]> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    const [rows] = await connection.query<RowDataPacket[]>(sql);
    return Array.isArray(rows) ? rows.map((row) => ({ ...row })) : [];
  } finally {
    connection.destroy();
  }
}

/** The address stays the same whichever server is the primary. */
async function urlOf(app: AppFolder, ...options: readonly string[]): Promise<string> {
  return (await app.must('database', 'url', '--login', 'migrator', ...options)).stdout.trim();
}

async function isDone(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

function writerOf({ database }: Status): string | undefined {
  return database.members?.find(({ role }) => role === 'primary')?.id;
}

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
  await ask(single, 'CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY)');
  await ask(single, 'INSERT INTO item VALUES ()');

  await writeFile(join(app.path, 'holdfast.yaml'), file('galera'));
  await app.must('up');
  const [writes, reads] = [await urlOf(app), await urlOf(app, '--read')];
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
  await ask(writes, 'INSERT INTO item VALUES ()');
  await assert.rejects(ask(reads, 'INSERT INTO item VALUES ()'), /read-only/);
  await assertOrderAndTime({ writes, reads }, 'galera');

  const group = readFileSync(join(app.state.generated, 'database', GROUP_CERTIFICATE), 'utf8');
  assert.equal(await speaksTo(app, group), true);
  assert.equal(await speaksTo(app, undefined), false, 'who is no member gets nothing');
  assert.equal(await speaksTo(app, makeGroupCertificate()), false, 'nor does a member of another cluster');

  // A table with a computed default holds a failover until the servers are compared.
  await app.must('database', 'verify');
  const first = writerOf(await app.status()) ?? assert.fail('nobody takes writes');
  kill(app, first);
  await eventually('another server takes writes', async () => {
    const writer = writerOf(await app.status());
    return writer !== undefined && writer !== first && isDone(ask(writes, 'INSERT INTO item VALUES ()'));
  });
  assert.deepEqual(await ask(writes, 'SELECT id FROM item'), [{ id: 1 }, { id: 2 }, { id: 3 }]);

  for (const id of MEMBERS) kill(app, id);
  await eventually('the cluster is back', () => isDone(ask(writes, 'INSERT INTO item VALUES ()')));
  assert.equal((await ask(writes, 'SELECT id FROM item')).length, 4);
  await eventually('it is the same cluster', async () => {
    const writer = (await app.status()).database.members?.find(({ role }) => role === 'primary');
    return writer?.gtid?.startsWith(cluster) === true;
  });
});
