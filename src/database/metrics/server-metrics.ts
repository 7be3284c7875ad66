/** All metrics of one server: those of mysqld_exporter, and what only Holdfast knows. */
import { defineMetrics, exposition } from '../../base/metrics/exposition.ts';
import type { Account } from '../accounts.ts';
import { volumeOf } from '../server/volume.ts';
import { metricsText } from './mysqld-metrics.ts';
import { readServerSnapshot } from './server-snapshot.ts';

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
  return `${metricsText(snapshot)}${await exposition(own)}`;
}
