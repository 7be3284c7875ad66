/** All metrics of one server: those of mysqld_exporter, and what only Holdfast knows. */
import { defineMetrics, exposition } from '@holdfast/base/metrics';
import { ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import { volumeOf } from '../server/volume.ts';
import { mysqldSamples, type ServerSnapshot } from './mysqld-metrics.ts';

/** The timeout of each query, in ms. Prometheus waits 10 s for the whole scrape. */
const QUERY_TIMEOUT = 2_000;

const samples = defineMetrics({
  holdfast_database_volume_used_bytes: "The used space of the file system that holds a server's data.",
  holdfast_database_volume_free_bytes: 'The space that the server can still use there.',
  holdfast_database_replication_lag_seconds: "A replica's lag.",
});

export interface MeasuredServer {
  readonly socketPath: string;
  /** Undefined until the server has its accounts. */
  readonly admin: Account | undefined;
  readonly folder: string;
  /** Resolves with a replica's lag, in seconds. */
  readonly lag?: Promise<number | undefined> | undefined;
}

export async function serverMetrics({ socketPath, admin, folder, lag }: MeasuredServer): Promise<string> {
  const [snapshot, volume, behind] = await Promise.all([
    admin && readServerSnapshot(socketPath, admin, QUERY_TIMEOUT),
    volumeOf(folder),
    lag?.catch(() => undefined),
  ]);
  const own = samples({
    holdfast_database_volume_used_bytes: volume?.used,
    holdfast_database_volume_free_bytes: volume?.free,
    holdfast_database_replication_lag_seconds: behind,
  });
  return exposition([...mysqldSamples(snapshot), ...own]);
}

/** Returns undefined if a query fails or takes longer than `timeout` ms. */
async function readServerSnapshot(
  socketPath: string,
  account: Account,
  timeout: number,
): Promise<ServerSnapshot | undefined> {
  const session = await ServerSession.open(socketPath, account, timeout).catch(() => undefined);
  if (session === undefined) return undefined;
  try {
    return {
      status: await session.rows('SHOW GLOBAL STATUS'),
      variables: await session.rows('SHOW GLOBAL VARIABLES'),
      replicas: await session.rows('SHOW ALL SLAVES STATUS'),
    };
  } catch {
    return undefined;
  } finally {
    session.close();
  }
}
