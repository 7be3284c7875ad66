/** What `status` says on a machine about an instance that fails its requests, and about the database's connections and prepared statements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';

const FILE = `name: shop
services:
  web: { run: exec node web.cjs, instances: { min: 2 }, health: { ready: /ready } }
router: { port: 0 }
database: { topology: single, memory: 32Mi, settings: { max_connections: 20, max_prepared_stmt_count: 100 } }
`;

/** The instance that gets `/break` fails from then on. */
const WEB = `let isBroken = false;
require('node:http').createServer(({ url }, response) => {
  isBroken ||= url === '/break';
  response.writeHead(isBroken && url !== '/ready' ? 500 : 200).end(process.env.DATABASE_URL);
}).listen(process.env.PORT, process.env.HOST);
`;

test('the status names a failing instance and a database that runs out of connections', async (t) => {
  await using app = await AppFolder.create(FILE);
  await app.write('web.cjs', WEB);
  await app.must('up', '--detach');
  const { url } = JSON.parse((await app.run(['status', '--json'])).stdout) as { url: string };
  const says = async (text: RegExp): Promise<boolean> => text.test((await app.run(['status'])).stdout);

  await t.test(
    'a service is named before it has used up its connections, while it has, and no longer afterwards',
    async () => {
      const options = connectionOptions(await (await fetch(url)).text());
      await using connections = new AsyncDisposableStack();
      const open = async (): Promise<void> => {
        const connection = await createConnection(options);
        connections.defer(() => connection.end());
      };
      for (let n = 0; n < 9; n += 1) await open();
      await eventually('it warns', () => says(/web uses over 80 % of 10 allowed connections/));
      await eventually('it is full', async () => {
        for (let n = 0; n < 5; n += 1) await open().catch(() => undefined);
        return says(/web uses all 10 allowed connections/);
      });
      await connections.disposeAsync();
      await eventually('it has room', async () => !(await says(/max_connections/)));
    },
  );

  await t.test(
    'prepared statements are reported until their limit is raised, which needs no restart',
    async () => {
      const connection = await createConnection(connectionOptions(await (await fetch(url)).text()));
      await using connections = new AsyncDisposableStack();
      connections.defer(() => connection.end());
      for (let n = 0; n < 46; n += 1) await connection.prepare(`SELECT ${n}, ?`);
      await eventually('it warns', () => says(/over 45 % of 100 allowed prepared statements/));
      const before = app.pids();
      await app.edit(', max_prepared_stmt_count: 100', '');
      await app.must('up', '--detach');
      assert.deepEqual((await connection.query('SELECT @@max_prepared_stmt_count AS most'))[0], [
        { most: 32_764 },
      ]);
      await eventually('it has room', async () => !(await says(/prepared statements/)));
      assert.deepEqual(app.pids(), before);
    },
  );

  await t.test('the failing instance gets no requests, and is named in the status and the log', async () => {
    await fetch(new URL('/break', url));
    await eventually('it is ejected', async () => {
      let failed = 0;
      for (let n = 0; n < 40; n += 1) if (!(await fetch(url, { method: 'HEAD' })).ok) failed += 1;
      return failed === 0 && (await says(/fails its requests .* gets none/));
    });
    assert.match((await app.run(['logs', 'controller'])).stdout, /web-\d.*fails its requests/);
  });
});
