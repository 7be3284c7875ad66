/** The SQL proxy together with the rest of an application on a machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { until } from '@holdfast/testing/command';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';
import { query, succeeds, urlOf } from './database.ts';

const file = (database: string): string => `name: shop
router: { port: 0 }
services:
  web: { run: "${services.counter}", instances: { min: 1 }, spreadReads: ${!database.includes('writers')} }
  direct: { run: "${services.counter}", instances: { min: 1 }, databaseProxy: false }
routes: { /: web }
database: { ${database}, memory: 32Mi }
`;

async function variable(app: AppFolder, service: string, name = 'DATABASE_URL'): Promise<string> {
  return (await app.must('run', service, '--', 'printenv', name)).stdout.trim();
}

async function open(url: string): Promise<Connection> {
  return (await createConnection(url)).on('error', () => undefined);
}

async function value(connection: Connection, sql: string): Promise<unknown> {
  return Object.values((await connection.query<RowDataPacket[]>(sql))[0][0] ?? {})[0];
}

test('it is the default, follows a rotation, comes back after a crash, and limits the wait for a server', async () => {
  await using app = await AppFolder.create(file('topology: single, primaryWait: 1s'));
  await app.must('up', '--detach');
  const first = await variable(app, 'web');
  assert.equal(await variable(app, 'direct'), await urlOf(app, 'direct'));
  assert.notEqual(new URL(first).port, new URL(await urlOf(app, 'web')).port);
  assert.match(JSON.stringify(await query(first, 'SELECT USER()')), /@localhost/, 'it uses the Unix socket');
  assert.equal(await variable(app, 'web', 'DATABASE_PORT'), new URL(first).port);

  await app.must('database', 'rotate');
  const url = await variable(app, 'web');
  await assert.rejects(query(first, 'SELECT 1'), /Access denied/);
  assert.match((await app.must('logs', 'sql-proxy')).stdout, /refuses a login/);

  killNow(app.pids()['sql-proxy'] ?? assert.fail());
  await until('the proxy is back', () => succeeds(query(url, 'SELECT 1')));

  // Nothing restarts the server without the controller.
  await app.killController();
  killNow(app.pids()['database'] ?? assert.fail());
  await until('the server has exited', () => app.pids()['database'] === undefined);
  await assert.rejects(query(url, 'SELECT 1'), /has had no primary for 1 s/);
  await app.must('up', '--detach');
  assert.match(
    (await app.must('metrics')).stdout,
    /holdfast_sql_proxy_events_total\{.*event="timed_out".*\} [1-9]/,
  );
});

soak(
  'a connection survives each change of the topology, and a reader the restart of every server',
  async () => {
    await using app = await AppFolder.create(file('topology: single, primaryWait: 10m'));
    await app.must('up', '--detach');
    await write(app, 'CREATE TABLE item (id INT AUTO_INCREMENT PRIMARY KEY)');
    const connections = [await open(await variable(app, 'web'))];
    await connections[0]?.query(`SET time_zone = '+05:00'`);
    const over = new AbortController();
    let inserted = 0;
    const working = (async () => {
      for (; !over.signal.aborted; inserted += 1) {
        await connections[0]?.execute('INSERT INTO item () VALUES ()');
        await connections[1]?.query('SELECT SLEEP(0.02) FROM item LIMIT 1');
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })();
    const change = async (database: string): Promise<void> => {
      await app.write('holdfast.yaml', file(`${database}, primaryWait: 10m`));
      const up = await Promise.race([app.run(['up', '--detach'], 300_000), working]);
      assert.equal(up?.code, 0, up?.stderr);
      const isPending = async (): Promise<boolean> =>
        ((await app.status()).database.members ?? []).some(({ warnings }) =>
          warnings?.some((one) => /restart/.test(one)),
        );
      await until('every server has restarted', async () => !(await isPending()));
      if (!database.includes('single')) await untilRedundant(app);
    };
    await change('topology: replication');
    const reader = await open(await variable(app, 'web', 'DATABASE_READ_URL'));
    await until(
      'the reader is on a replica',
      async () => (await value(reader, 'SELECT @@read_only + 0')) === 1,
    );
    connections.push(reader);
    using checked = new DisposableStack();
    const other = checked.adopt(await open(await variable(app, 'web', 'DATABASE_READ_URL')), (one) =>
      one.destroy(),
    );
    const isStale = async (): Promise<boolean> => {
      const least = inserted;
      return Number(await value(other, 'SELECT COUNT(*) FROM item')) < least;
    };
    // A lock on the table keeps a replica from applying the inserts.
    const isStaleBehindLock = async (): Promise<boolean> => {
      await until('it reads on a replica', async () => (await value(other, 'SELECT @@read_only + 0')) === 1);
      const port = String(await value(other, 'SELECT @@port'));
      const holder = await open(Object.assign(new URL(await urlOf(app, 'web')), { port }).href);
      using _ = { [Symbol.dispose]: () => holder.destroy() };
      await holder.query('BEGIN');
      await holder.query('SELECT COUNT(*) FROM item LOCK IN SHARE MODE');
      const goal = inserted + 2;
      await until('more rows are inserted', () => inserted >= goal);
      return await isStale();
    };
    await change('topology: replication, staleReads: true');
    await until('a read is stale', isStaleBehindLock);
    await change('topology: replication, failoverTimeout: 3s');
    assert.equal(await isStaleBehindLock(), false);
    for (const database of [
      'topology: galera',
      'topology: galera, writers: all',
      'topology: single',
      'topology: replication',
      'topology: single',
    ])
      await change(database);
    over.abort();
    await working;
    assert.equal(
      await value(connections[0] ?? reader, 'SELECT CONCAT(@@time_zone, COUNT(*)) FROM item'),
      `+05:00${inserted}`,
    );
  },
);
