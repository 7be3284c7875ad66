/** The life of `database.accounts` on a machine, with the connection limits and the slow query log, for any topology. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { membersOf, readAll, untilAll, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { clientOutput, tunnel } from '../support/declared-accounts.ts';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

const ANALYST = 'analyst: { access: read, timeLimit: 1s }, ';

const file = (topology: string, hasBackup: boolean): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
  mail: { run: "${services.counter}", instances: { min: 1 } }
routes: { /: web }
ledger: { store: database }
database:
  topology: ${topology}
  memory: 32Mi
  settings: { max_connections: 60, slow_query_log: true, long_query_time: 0.2 }
  accounts: { ${ANALYST}support: { access: write } }
${hasBackup ? 'backup: { to: ../archive }' : ''}
`;

/** @param isThorough also kills the controller and restores a backup */
export async function accountsLife(t: TestContext, topology: string, isThorough: boolean): Promise<void> {
  await using app = await AppFolder.create(file(topology, isThorough));
  const must = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await app.run(args, 240_000);
    assert.equal(code, 0, stdout + stderr);
    return stdout.trim();
  };
  await must('up', '--detach');
  await must(
    'database',
    'shell',
    '-e',
    'CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (7)',
  );
  await using analyst = await tunnel(app, '--login', 'analyst');
  await using support = await tunnel(app, '--login', 'support');
  const worksAsDeclared = async (): Promise<void> => {
    await eventually(
      'the analyst reads',
      async () => (await analyst.sql('SELECT MIN(id) FROM orders')) === '7',
    );
    assert.match(await analyst.sql('DELETE FROM orders'), /ERROR 1142/);
    assert.equal(await support.sql('INSERT INTO orders VALUES (8); DELETE FROM orders WHERE id = 8'), '');
    for (const sql of [
      'DELETE FROM holdfast_ledger_item',
      "INSERT INTO holdfast_ledger_item (log, entry_key, payload) VALUES ('a', 'b', 'c')",
      'DROP TABLE orders',
    ])
      assert.match(await support.sql(sql), /ERROR 1142/);
  };

  await t.test('a reader only reads, and a writer changes rows but not the ledger', worksAsDeclared);

  await t.test('a statement is aborted at the time limit, and appears in the logs', async () => {
    assert.match(await analyst.sql('SELECT SLEEP(30) AS marker FROM orders'), /ERROR 1969/);
    await eventually('it is logged', async () => (await must('logs')).includes('SLEEP(30) AS marker'));
  });

  await t.test('services that leak connections are named, and keep nobody else out', async () => {
    await using held = new AsyncDisposableStack();
    for (const service of ['web', 'mail']) {
      const options = connectionOptions(await must('database', 'url', '--login', service));
      const leak = async (): Promise<never> => {
        for (;;) held.adopt(await createConnection(options), (connection) => connection.end());
      };
      await assert.rejects(leak(), { errno: 1226 });
    }
    await eventually('both are named', async () => {
      const { stdout } = await app.run(['status']);
      return /web uses all \d+ allowed connections/.test(stdout) && /mail uses all/.test(stdout);
    });
    assert.match(await must('database', 'shell', '-e', 'SELECT id FROM orders'), /7/);
    assert.equal(await analyst.sql('SELECT 1'), '1');
    if (isThorough) await must('backup', 'now');
  });

  if (topology !== 'single')
    await t.test('the tunnel follows a failover', async () => {
      await untilRedundant(app);
      const port = await analyst.sql('SELECT @@port');
      await using reads = await tunnel(app, '--login', 'analyst', '--read');
      assert.match(await reads.sql(`SELECT @@port <> ${port}`), /^1$/);
      const { id = '' } = (await membersOf(app)).find(({ role }) => role === 'primary') ?? {};
      process.kill(app.pids()[id] ?? Number.NaN, 'SIGKILL');
      await eventually(
        'another server responds',
        async () => (await analyst.sql(`SELECT @@port <> ${port}`)) === '1',
      );
      await worksAsDeclared();
      await untilRedundant(app);
    });

  if (isThorough)
    await t.test('they survive a restore and a new controller', async () => {
      await must('backup', 'now');
      await must('restore', '--to', 'latest', '--yes');
      await worksAsDeclared();
      await app.killController();
      await must('up', '--detach');
      await worksAsDeclared();
    });

  await t.test('a rotation revokes one password and ends its connections', async () => {
    const untilClosed = await support.hold();
    await must('database', 'rotate', '--login', 'support');
    await untilClosed();
    assert.match(await support.sql('SELECT 1'), /ERROR 1045/);
    assert.equal(await clientOutput(await must('database', 'url', '--login', 'support'), 'SELECT 1'), '1');
    assert.equal(await analyst.sql('SELECT 1'), '1');
  });

  await t.test('a removed account loses its connections, and never gets its password back', async () => {
    const untilClosed = await analyst.hold();
    await app.edit(ANALYST, '');
    await must('up');
    await untilClosed();
    await untilAll(app, "SELECT COUNT(*) FROM mysql.global_priv WHERE User LIKE '%analyst'", '0');
    assert.equal((await app.run(['database', 'url', '--login', 'analyst'])).code, 2);
    await app.edit('support:', `${ANALYST}support:`);
    await must('up');
    assert.match(await analyst.sql('SELECT 1'), /ERROR 1045/);
    assert.equal(await clientOutput(await must('database', 'url', '--login', 'analyst'), 'SELECT 1'), '1');
  });

  await t.test('without the setting, max_connections follows the scaling bounds', async () => {
    await app.edit('max_connections: 60, ', '');
    await app.edit('{ min: 1 }', '{ min: 1, max: 30 }');
    await must('up');
    assert.equal(await write(app, 'SELECT @@max_connections'), topology === 'single' ? '2090' : '2096');
    const limits = await readAll(
      app,
      "SELECT MIN(max_user_connections) FROM mysql.user WHERE User = 'holdfast-service-web'",
    );
    assert.deepEqual(new Set(limits), new Set(['1500']));
  });
}
