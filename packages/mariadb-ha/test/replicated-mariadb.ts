/** A primary, and a replica that receives its writes but applies nothing until it is told to. */

import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { startMariadb, testAccounts, type TestServer } from './mariadb.ts';

export interface ReplicatedServers {
  readonly primary: TestServer;
  readonly replica: TestServer;
  /** Lets the replica apply its backlog and everything after it. */
  catchUp(): Promise<void>;
  /** Stops both servers. */
  close(): Promise<void>;
}

/** @param options further arguments of both servers */
export async function startReplicated(options: readonly string[] = []): Promise<ReplicatedServers> {
  const primary = await startMariadb(testAccounts, [
    '--server-id=1',
    '--log-bin',
    '--sync-binlog=0',
    ...options,
  ]);
  const replica = await startMariadb(testAccounts, ['--server-id=2', ...options]);
  const onPrimary = await createConnection(connectionOptions(primary.url()));
  const onReplica = await createConnection(connectionOptions(replica.url()));
  await onPrimary.query("CREATE USER copier@'127.0.0.1' IDENTIFIED BY 'copied'");
  await onPrimary.query("GRANT REPLICATION SLAVE ON *.* TO copier@'127.0.0.1'");
  const [[found]] = await onPrimary.query<RowDataPacket[]>('SELECT @@gtid_binlog_pos AS position');
  await onPrimary.end();
  await onReplica.query('SET GLOBAL gtid_slave_pos = ?', [found?.['position']]);
  await onReplica.query(
    `CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = ${primary.port}, MASTER_USER = 'copier',
       MASTER_PASSWORD = 'copied', MASTER_USE_GTID = slave_pos, MASTER_SSL = 0, MASTER_SSL_VERIFY_SERVER_CERT = 0`,
  );
  await onReplica.query('START SLAVE IO_THREAD');
  return {
    primary,
    replica,
    catchUp: async () => {
      await onReplica.query('START SLAVE SQL_THREAD');
    },
    close: async () => {
      onReplica.destroy();
      await replica.close();
      await primary.close();
    },
  };
}
