/** Starts three database servers: Holdfast's, or stock MariaDB's, which flush every commit and have no agents or proxy. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { startGalera } from '@holdfast/migrator/testing/galera';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls, untilRedundant } from '@holdfast/machine/testing/database-sql';
import { startMariadb, testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { services } from '@holdfast/testing/services';

export interface ThreeServers {
  readonly writeUrl: string;
  /** The administrator's URL of each server, starting with the primary. */
  readonly adminUrls: readonly string[];
}

export type StartServers = (resources: AsyncDisposableStack) => Promise<ThreeServers>;

/** These undo what makes the tests' servers fast and small. */
const DURABLE = [
  '--innodb-flush-method=O_DIRECT',
  '--innodb-flush-log-at-trx-commit=1',
  '--innodb-log-file-size=96M',
  '--innodb-log-buffer-size=16M',
  '--innodb-buffer-pool-size=256M',
];
const SEMI_SYNCHRONOUS = [
  '--log-bin=binlog',
  '--log-slave-updates',
  '--sync-binlog=1',
  '--binlog-format=ROW',
  '--rpl-semi-sync-slave-enabled',
  '--rpl-semi-sync-master-wait-point=AFTER_SYNC',
  '--rpl-semi-sync-master-timeout=3600000',
];

/** Returns the first value of the last statement. */
export async function runSql(url: string, ...statements: readonly string[]): Promise<string> {
  const connection = await createConnection(connectionOptions(url));
  try {
    let rows: RowDataPacket[] = [];
    for (const sql of statements) [rows] = await connection.query<RowDataPacket[]>(sql);
    return String(Object.values(rows[0] ?? {})[0]);
  } finally {
    await connection.end();
  }
}

/** Clients write through a service's `DATABASE_URL`, which is the SQL proxy. */
export function holdfast(topology: SeveralServers): StartServers {
  return async (resources) => {
    const app = resources.use(
      await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 }, changesSchema: true }
router: { port: 0 }
database: { topology: ${topology}, instances: 3, memory: 256Mi }
`),
    );
    await app.must('up', '--detach');
    await untilRedundant(app);
    const writeUrl = (await app.must('run', 'web', '--', 'printenv', 'DATABASE_URL')).stdout.trim();
    return { writeUrl, adminUrls: await adminUrls(app) };
  };
}

/** Starts a single stock server, and returns its administrator's URL. */
export async function stockServer(resources: AsyncDisposableStack): Promise<string> {
  const server = await startMariadb(testAccounts, DURABLE);
  resources.defer(() => server.close());
  return server.url();
}

export function stockReplication(): StartServers {
  return async (resources) => {
    const urls: string[] = [];
    for (const id of [1, 2, 3]) {
      const server = await startMariadb(testAccounts, [`--server-id=${id}`, ...DURABLE, ...SEMI_SYNCHRONOUS]);
      resources.defer(() => server.close());
      await runSql(server.url(), 'RESET MASTER');
      urls.push(server.url());
    }
    const [primary = '', ...replicas] = urls;
    const { user, password } = testAccounts.admin;
    const follow = `CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${new URL(primary).port},
      MASTER_USER = '${user}', MASTER_PASSWORD = '${password}', MASTER_USE_GTID = slave_pos`;
    await runSql(primary, 'SET GLOBAL rpl_semi_sync_master_enabled = 1');
    for (const replica of replicas) await runSql(replica, follow, 'START SLAVE');
    return { writeUrl: primary, adminUrls: urls };
  };
}

export function stockGalera(): StartServers {
  return async (resources) => {
    const cluster = resources.use(await startGalera(3, DURABLE));
    return { writeUrl: cluster.urls[0] ?? '', adminUrls: cluster.adminUrls };
  };
}
