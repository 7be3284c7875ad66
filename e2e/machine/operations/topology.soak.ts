/** Changes a database's topology and server count through the file alone, while clients write. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { leaseFolder } from '@holdfast/machine/testing';
import { connectionOptions, probeDatabase } from '@holdfast/mariadb';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { isSafe, primaryOf, query, urlOf } from './database.ts';

const file = (database: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { ${database}, memory: 32Mi }
`;
const PAUSE = 20;

/** Writes one row after the other until the signal is aborted. @returns those that were acknowledged */
async function write(url: string, signal: AbortSignal): Promise<readonly number[]> {
  const acknowledged: number[] = [];
  let id = 0;
  while (!signal.aborted) {
    const options = { ...connectionOptions(url), connectTimeout: 1_000 };
    const connection = await createConnection(options).catch(() => undefined);
    connection?.on('error', () => undefined);
    let isOpen = connection !== undefined;
    while (isOpen && !signal.aborted) {
      id += 1;
      const writing = connection?.query(`INSERT INTO item VALUES (${id})`);
      isOpen = (await writing?.catch(() => undefined)) !== undefined;
      if (isOpen) acknowledged.push(id);
      await delay(PAUSE);
    }
    connection?.destroy();
    await delay(PAUSE);
  }
  return acknowledged;
}

test('a database grows and shrinks, and changes to replicas, a Galera cluster, and a single server again', async () => {
  await using app = await AppFolder.create(file('topology: galera'));
  await app.must('up', '--detach');
  // A donor refuses schema changes for a moment.
  await eventually('all servers have the data', () => isSafe(app));
  await query(await urlOf(app), 'CREATE TABLE item (id INT PRIMARY KEY)');
  const url = await urlOf(app, 'migrator');
  const over = new AbortController();
  const writing = write(url, over.signal);
  for (const [topology, instances] of [
    ['replication', 2],
    ['galera', 5],
  ] as const) {
    await app.write(
      'holdfast.yaml',
      `${file(`topology: ${topology}, instances: ${instances}`)}router: { port: 0 }\n`,
    );
    await app.must('up');
    await eventually(`there are ${instances} servers by ${topology}, and one may take over`, async () => {
      const { database } = await app.status();
      const ready = database.members?.filter(({ state }) => state === 'ready').length;
      return database.topology === topology && ready === instances && isSafe(app);
    });
  }
  over.abort();
  const acknowledged = await writing;
  await app.write('holdfast.yaml', `${file('topology: single')}router: { port: 0 }\n`);
  await app.must('up');
  const rows = new Set(
    (await query(await urlOf(app), 'SELECT id FROM item')).map((row) => Number(row['id'])),
  );
  assert.ok(acknowledged.length > 100, `${acknowledged.length} writes were acknowledged`);
  assert.deepEqual(
    acknowledged.filter((id) => !rows.has(id)),
    [],
    'what was acknowledged is there',
  );
});

test('removing servers never drops the latest data, and a removed service loses its account', async () => {
  const more = `  more: { run: "${services.counter}", instances: { min: 1 } }\n`;
  await using app = await AppFolder.create(
    file('topology: replication, instances: 3').replace('database:', `${more}routes: { /: web }\ndatabase:`),
  );
  const isWhole = async (): Promise<boolean> =>
    (await app.status()).database.members?.every(({ state }) => state === 'ready') === true &&
    (await app.run(['database', 'status'])).code === 0;
  const upWithThird = async (): Promise<void> => {
    await app.must('up', '--detach');
    await eventually('all servers work', isWhole);
    const { members = [] } = (await app.status()).database;
    if (members.at(-1)?.role !== 'primary') await app.must('database', 'switchover', '--to', 'database-3');
    await eventually('all servers work again', isWhole);
  };
  await upWithThird();
  await query(await urlOf(app), 'CREATE TABLE item (id INT PRIMARY KEY) SELECT 1 AS id');
  const url = await urlOf(app, 'more');
  await app.edit(more, '');
  await app.must('up');
  await eventually('its account is refused', async () => {
    const answer = await probeDatabase(url, 5_000, new AbortController().signal);
    return !answer.answers && answer.refused;
  });

  await app.must('down');
  await app.edit('instances: 3', 'instances: 2');
  const { code, stderr } = await app.run(['up', '--detach']);
  assert.deepEqual([code, /database-3 has the latest data/.test(stderr)], [2, true], stderr);

  await app.edit('instances: 2', 'instances: 3');
  await upWithThird();
  const before = app.pids();
  await app.edit('instances: 3', 'instances: 2');
  await app.must('up');
  const isReplaced = (id: string): boolean => app.pids()[id] !== before[id];
  await eventually(
    'two go on',
    async () => ['database', 'database-2', 'database-3'].every(isReplaced) && isWhole(),
  );
  assert.equal((await query(await urlOf(app), 'SELECT id FROM item')).length, 1);
});

test('after `down` and `up` the same server is the primary, and none needs a re-clone', async () => {
  await using app = await AppFolder.create(file('topology: replication'));
  for (let turn = 0; turn < 2; turn += 1) {
    await app.must('up', '--detach');
    await eventually('there is a standby', () => isSafe(app));
    assert.equal(await primaryOf(app), 'database');
    await app.must('down');
    assert.equal((await new FileLeaseStore(leaseFolder(app.state)).read()).standby, null);
  }
});
