/** The background work beside the reconcile loop: load, canaries, handoffs, history and notifications. */
export { CanaryWatch } from '../src/controller/canary/watch.ts';
export { LoadScaling } from '../src/controller/load-scaling.ts';
export { callUrl } from '../src/controller/notify/call-url.ts';
export { Notifier, type NotifierDependencies } from '../src/controller/notify/notifier.ts';
export { ReconcileCounts } from '../src/controller/reconcile-counts.ts';
export { stateMetrics, statusMetrics } from '../src/controller/status-metrics.ts';
export { HandoffCoordinator, type StoreTable } from '../src/platform/handoff/coordinator.ts';
export { drainingMembers } from '../src/platform/handoff/draining-members.ts';
export { mergeTraffic } from '../src/platform/history/merge-traffic.ts';
export { recordTraffic } from '../src/platform/history/record-traffic.ts';
export { sessionLosses, type ReportedService } from '../src/platform/history/session-losses.ts';
export {
  handoffSessions,
  IN_A_SWITCHOVER,
  primaryOf,
  statusChanges,
  type Change,
  type LastPrimary,
} from '../src/platform/history/status-changes.ts';
export type { Traffic } from '../src/platform/history/traffic-recorder.ts';
export type { Canaries } from '../src/scaling/canary/canary.ts';
export { SAMPLE_MS } from '../src/scaling/canary/compare.ts';
export { instanceCount } from '../src/scaling/instance-count.ts';
export { KILL_MARGIN_MS } from '../src/scaling/kill-margin.ts';
export { LoadSampler } from '../src/scaling/load-sampler.ts';
export {
  isAutoscaled,
  scalesByStickySessions,
  scalesByTraffic,
  type InstanceLoad,
} from '../src/scaling/load.ts';
export { ReleaseWatch } from '../src/controller/release-report/watch.ts';
