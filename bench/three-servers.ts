/** Starts three database servers that flush every commit: Holdfast's, or stock MariaDB's without agents or a proxy. */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import type { SeveralServers } from '../src/app/several-servers.ts';
import { connectionOptions } from '../src/database/connection-url.ts';
import { startGalera } from '../test/migration/galera.ts';
import { AppFolder } from '../test/support/app-folder.ts';
import { adminUrls, untilRedundant } from '../test/support/database-sql.ts';
import { startMariadb, testAccounts } from '../test/support/mariadb.ts';
import { services } from '../test/support/services.ts';

export interface ThreeServers {
  /** The addresses that clients write to, by the name of their figures. */
  readonly writeUrls: Readonly<Record<string, string>>;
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

export function holdfast(topology: SeveralServers): StartServers {
  return async (resources) => {
    const app = resources.use(
      await AppFolder.create(`name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
router: { port: 0 }
database: { topology: ${topology}, instances: 3, memory: 256Mi }
`),
    );
    await app.must('up', '--detach');
    await untilRedundant(app);
    const proxy = (await app.must('database', 'url', '--login', 'migrator')).stdout.trim();
    const urls = await adminUrls(app);
    const direct = Object.assign(new URL(proxy), { port: new URL(urls[0] ?? '').port }).href;
    return { writeUrls: { direct, proxy }, adminUrls: urls };
  };
}

export function stockReplication(name: string, options: readonly string[] = []): StartServers {
  return async (resources) => {
    const urls: string[] = [];
    for (const id of [1, 2, 3]) {
      const server = await startMariadb(testAccounts, [
        `--server-id=${id}`,
        ...DURABLE,
        ...SEMI_SYNCHRONOUS,
        ...options,
      ]);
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
    return { writeUrls: { [name]: primary }, adminUrls: urls };
  };
}

export function stockGalera(name: string, options: readonly string[] = []): StartServers {
  return async (resources) => {
    const cluster = resources.use(await startGalera(3, [...DURABLE, ...options]));
    return { writeUrls: { [name]: cluster.urls[0] ?? '' }, adminUrls: cluster.adminUrls };
  };
}
