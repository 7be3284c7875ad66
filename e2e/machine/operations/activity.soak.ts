/** `database top`, `kill` and `queries` on a machine. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { until } from '@holdfast/testing/command';
import {
  blockerIsShownAndEnded,
  droppedIndexIsTraced,
  shopFile,
  slowCanaryNamesItsStatement,
  type Shop,
} from '../support/activity.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant } from '@holdfast/machine/testing/database-sql';
import { services } from '@holdfast/testing/services';
import { soak } from '@holdfast/testing/soak';
import { urlOf } from './database.ts';

const PROCESS = { run: services.querying, command: services.querying };

async function started(t: TestContext, topology: string): Promise<[AppFolder, Shop]> {
  const app = await AppFolder.create(shopFile(topology, PROCESS));
  t.after(() => app.dispose());
  await app.must('up', '--detach');
  if (topology !== 'single') await untilRedundant(app);
  const shop: Shop = {
    url: `http://127.0.0.1:${await app.routerPort()}`,
    run: (...words) => app.run(words, 300_000),
    release: (release) =>
      app.write('holdfast.yaml', shopFile(topology, PROCESS, release)).then(() => shop.run('up', '--detach')),
    show: (text) => {
      if (process.env['SHOW_OUTPUT']) console.log(text);
    },
  };
  return [app, shop];
}

test('a blocker is shown and ended, and a dropped index is traced to its statement', async (t) => {
  const [, shop] = await started(t, 'single');
  await blockerIsShownAndEnded(shop);
  await droppedIndexIsTraced(shop);
});

async function orphanIsNamedAndEnded(t: TestContext, topology: string): Promise<void> {
  const [app] = await started(t, topology);
  const url = await urlOf(app, 'web');
  await app.must('database', 'shell', '-e', 'CREATE TABLE stock (id INT PRIMARY KEY) SELECT 1 AS id');
  const statusSays = (pattern: RegExp, isSo = true): Promise<void> =>
    until(String(pattern), async () => pattern.test((await app.run(['status'])).stdout) === isSo);
  const holder = (await createConnection(url)).on('error', () => undefined);
  const waiter = (await createConnection(url)).on('error', () => undefined);
  t.after(() => [holder, waiter].forEach((one) => one.destroy()));
  for (const sql of ["XA START 'order 1'", 'UPDATE stock SET id = 2']) await holder.query(sql);
  const waiting = waiter.query('SET STATEMENT innodb_lock_wait_timeout = 600 FOR UPDATE stock SET id = 3');
  await statusSays(/connection \d+ of web \(idle in a transaction\) holds up .* a row lock in stock/);

  for (const sql of ["XA END 'order 1'", "XA PREPARE 'order 1'"]) await holder.query(sql);
  await holder.end();
  await statusSays(/a prepared XA transaction without a connection holds up .* a row lock in stock/);
  const { stdout } = await app.run(['database', 'top']);
  if (process.env['SHOW_OUTPUT']) console.log(stdout);
  assert.match(stdout, /waits for \S*detached-1 \(a row lock in stock\).*To end "order 1"/s);
  assert.equal(stdout.match(/without a connection/g)?.length, 1);
  await app.must('database', 'shell', '-e', /-e "(XA ROLLBACK .*)"/.exec(stdout)?.[1] ?? '');
  await waiting;
  await statusSays(/database top/, false);
}

test('status and top name a lock holder, also without a connection, and their advice ends it', (t) =>
  orphanIsNamedAndEnded(t, 'single'));

soak('a prepared XA transaction is named on the primary only, and ended there', (t) =>
  orphanIsNamedAndEnded(t, 'replication'),
);

soak('the same with replication, where a switchover and a canary name their causes too', async (t) => {
  const [app, shop] = await started(t, 'replication');
  await blockerIsShownAndEnded(shop);
  await droppedIndexIsTraced(shop);

  const holder = (await createConnection(await urlOf(app, 'web'))).on('error', () => undefined);
  t.after(() => holder.destroy());
  await holder.query('LOCK TABLES orders WRITE');
  const switchover = app.start(['database', 'switchover']);
  await until(
    () => switchover.output(),
    () => switchover.output().includes(`connection ${holder.threadId} of`),
  );
  await app.must('database', 'kill', String(holder.threadId));
  assert.equal((await switchover.result).code, 0);
  await slowCanaryNamesItsStatement(shop);
});

soak('the same with Galera', async (t) => {
  const [app, shop] = await started(t, 'galera');
  await blockerIsShownAndEnded(shop);
  await droppedIndexIsTraced(shop, { waits: false });
  await app.must('database', 'verify');
});

soak('a backup names the connection that it waits for, and the statistics can be turned off', async (t) => {
  const [app] = await started(t, 'single');
  await app.edit('database:\n', 'backup: { to: ../archive }\ndatabase:\n  queryStatistics: false\n');
  await app.must('up', '--detach');
  assert.match((await app.run(['database', 'queries'])).stderr, /queryStatistics/);
  const holder = (await createConnection(await urlOf(app, 'web'))).on('error', () => undefined);
  t.after(() => holder.destroy());
  await holder.query('LOCK TABLES orders WRITE');
  const backup = app.start(['backup', 'now']);
  await until(
    () => backup.output(),
    () => backup.output().includes(`A backup or clone waits for connection ${holder.threadId} of web`),
  );
  await app.must('database', 'kill', String(holder.threadId));
  assert.equal((await backup.result).code, 0);
});
