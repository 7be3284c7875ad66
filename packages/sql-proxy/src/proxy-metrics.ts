/** The SQL proxy's metrics. Pure. */
import { defineMetrics, type Sample } from '@holdfast/base/metrics';
import type { ProxyCounts } from './sql-proxy.ts';

const samples = defineMetrics({
  holdfast_sql_proxy_connections: "The application's open connections.",
  holdfast_sql_proxy_waiting: 'The connections that wait for a server.',
  holdfast_sql_proxy_events_total: 'Connections that were moved, rolled back, closed or given an error.',
});

export function proxyMetrics({ connections, waiting, events }: ProxyCounts): Sample[] {
  return [
    ...samples({ holdfast_sql_proxy_connections: connections, holdfast_sql_proxy_waiting: waiting }),
    ...Object.entries(events).flatMap(([event, count]) =>
      samples({ holdfast_sql_proxy_events_total: count }, { event }),
    ),
  ];
}
