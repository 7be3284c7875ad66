/** Writes, reads and merges Prometheus's text format. */
export { growthOf, LATENCY_BOUNDS, percentile, total, type Histogram } from '../src/latency-buckets.ts';
export {
  defineMetrics,
  exposition,
  METRICS_CONTENT_TYPE,
  SOURCE_TIMEOUT,
  withLabels,
  type Labels,
  type Sample,
} from '../src/metrics/exposition.ts';
export { gatherMetrics, type MetricsReport, type MetricsSource } from '../src/metrics/merge.ts';
export { readMetrics } from '../src/metrics/read-metrics.ts';
