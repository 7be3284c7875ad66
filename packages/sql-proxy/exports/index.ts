/** The proxy itself, and its metrics. */
export { passwordHashes, type PasswordHashes } from '../src/protocol/handshake.ts';
export { proxyMetrics } from '../src/proxy-metrics.ts';
export { Routes } from '../src/routing/routes.ts';
export { SqlProxy, type ProxyCounts } from '../src/sql-proxy.ts';
