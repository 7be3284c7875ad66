/** Drives a running HAProxy, and reads its counters. */
export { RouterFiles } from '../src/router/router-files.ts';
export {
  HaproxyRouter,
  type ObservedBackend,
  type ObservedRouter,
} from '../src/router/runtime/haproxy-router.ts';
export { MaintenanceDrain, type DrainProgress } from '../src/router/runtime/maintenance-drain.ts';
export { routerMetrics } from '../src/router/runtime/router-metrics.ts';
export type { ConfiguredPeer, ObservedServer } from '../src/router/runtime/runtime-replies.ts';
export { SharedStickTables } from '../src/router/runtime/shared-stick-tables.ts';
export type { ServiceCounters, TrafficCounters } from '../src/router/runtime/traffic-counters.ts';
export { TrafficGuard } from '../src/router/runtime/traffic-guard.ts';
export { TrafficMeter } from '../src/router/runtime/traffic-meter.ts';
