export { exposition, METRICS_CONTENT_TYPE } from '@holdfast/base/metrics';
export { proxyMetrics } from '@holdfast/sql-proxy';
