/** The file names the replicas of an external database, and a backfill waits for them. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { startReplicated, type ReplicatedServers } from '@holdfast/mariadb-ha/testing/replicated-mariadb';
import { services } from '@holdfast/testing/services';

const file = `name: app
services: { pages: { run: "${services.counter}" } }
database: { topology: external, url: { from: MY_DATABASE }, replicas: { from: MY_REPLICAS } }
migrations: {}
`;
const files = {
  'migrations/V1__t.sql': `CREATE TABLE t (id INT PRIMARY KEY, n INT NOT NULL DEFAULT 0);
INSERT INTO t (id) SELECT seq FROM seq_1_to_300;`,
  'migrations/V2__fill.sql': `-- holdfast: backfill t by id
UPDATE t SET n = n + 1 WHERE id BETWEEN @chunk_first AND @chunk_last;`,
};

let servers: ReplicatedServers;
let app: AppFolder;
before(async () => {
  servers = await startReplicated();
  const { primary, replica } = servers;
  const env = { MY_DATABASE: primary.url(), MY_REPLICAS: replica.urlOf(testAccounts.migrator) };
  app = await AppFolder.create(file, { files, env });
});
after(async () => {
  await app.dispose();
  await servers.close();
});

async function changedRows(): Promise<unknown> {
  const connection = await createConnection(connectionOptions(servers.primary.url()));
  const [[found]] = await connection.query<RowDataPacket[]>('SELECT SUM(n) AS changed FROM t');
  await connection.end();
  return Number(found?.['changed']);
}

test('a backfill of the application begins only when the replica has caught up', async () => {
  const up = app.start(['up', '--detach']);
  const isBehind = `the replica 127.0.0.1:${servers.replica.port} is behind`;
  await eventually('it waits for the replica, and says so', async () =>
    (await app.run(['status'])).stdout.includes(isBehind),
  );
  assert.equal(await changedRows(), 0);
  await servers.catchUp();
  const { code, stderr } = await up.result;
  assert.equal(code, 0, stderr);
  assert.equal(await changedRows(), 300);
});
