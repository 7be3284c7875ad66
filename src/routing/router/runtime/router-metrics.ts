/** Reads the metrics of a running HAProxy. */
import { errorCode, OperationError } from '../../../base/errors.ts';
import { readMetrics } from '../../../base/metrics/read-metrics.ts';
import { EXPORTER_PATH, exporterSocket } from '../config/exporter.ts';

/** @param folder the folder of the router's sockets */
export function routerMetrics(folder: string): Promise<string> {
  return readMetrics({ socketPath: exporterSocket(folder), path: EXPORTER_PATH }).catch((cause: unknown) => {
    if (errorCode(cause) !== 'ENOENT') throw cause;
    throw new OperationError(
      'HAProxy has not started, was started by an earlier release, or was built without its Prometheus exporter',
      { cause },
    );
  });
}
