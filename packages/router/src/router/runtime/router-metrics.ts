/** Reads the metrics of a running HAProxy. */
import { dirname } from 'node:path';
import { errorCode, OperationError } from '@holdfast/base';
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { defineMetrics, exposition, LATENCY_BOUNDS, readMetrics, total } from '@holdfast/base/metrics';
import { EXPORTER_PATH, exporterSocket } from '../config/exporter.ts';
import { connectionUse } from './runtime-replies.ts';
import { LATENCY_COMMAND, latencyHistograms } from './version-counters.ts';

const LATENCY = 'holdfast_response_seconds';
const samples = defineMetrics({
  haproxy_process_current_connections: 'Current number of connections on this worker process',
  haproxy_process_max_connections: 'Hard limit on the number of per-process connections',
});

export async function routerMetrics(runtimeSocket: string): Promise<string> {
  const reply = await new RuntimeSocket(runtimeSocket).ask(`show info; ${LATENCY_COMMAND}`);
  const { used, most } = connectionUse(reply);
  // A full HAProxy accepts no connection to its exporter either.
  const exported =
    used >= most
      ? await exposition(
          samples({ haproxy_process_current_connections: used, haproxy_process_max_connections: most }),
        )
      : await exporterMetrics(dirname(runtimeSocket));
  const histograms = latencyHistograms(reply);
  const lines = Object.entries(histograms).flatMap(([key, counts]) => {
    const [service, version] = key.split(':');
    const labels = `service="${service}",version="${version}"`;
    const bounds = [...LATENCY_BOUNDS.slice(0, -1).map((ms) => ms / 1_000), '+Inf'];
    return [
      ...bounds.map(
        (bound, at) => `${LATENCY}_bucket{${labels},le="${bound}"} ${total(counts.slice(0, at + 1))}\n`,
      ),
      `${LATENCY}_count{${labels}} ${total(counts)}\n`,
    ];
  });
  if (lines.length === 0) return exported;
  return `${exported}# HELP ${LATENCY} The time until the response headers arrive.\n# TYPE ${LATENCY} histogram\n${lines.join('')}`;
}

function exporterMetrics(folder: string): Promise<string> {
  return readMetrics({ socketPath: exporterSocket(folder), path: EXPORTER_PATH }).catch((cause: unknown) => {
    if (errorCode(cause) !== 'ENOENT') throw cause;
    throw new OperationError('HAProxy was built without its Prometheus exporter', {
      cause,
    });
  });
}
