/** An application's status, the problems in it, and the requests that users can make. */
export { comparisonCondition } from '../src/controller/comparison-condition.ts';
export type {
  ApplicationControl,
  ApplyOptions,
  AppStatus,
  Detail,
  MachineControl,
  MetricsEndpoint,
} from '../src/controller/control.ts';
export { problemsOf, scopeOf } from '../src/controller/problems/find-problems.ts';
export {
  affectsReadiness,
  isFault,
  type Problem,
  type Symptom,
} from '../src/controller/problems/order-problems.ts';
export {
  causeText,
  folded,
  headline,
  instanceState,
  problemText,
} from '../src/controller/problems/problem-text.ts';
export { acknowledgedWarnings, withoutAcknowledged } from '../src/controller/problems/standing-warnings.ts';
export {
  COMPONENT_NAMES,
  componentsOf,
  isFailedState,
  PROCESSES,
  type Component,
  type ProcessOn,
} from '../src/platform/components.ts';
export {
  highestPercentiles,
  HISTORY_SPAN,
  type History,
  type Percentiles,
  type RestoreEvent,
  type ServiceTraffic,
  type TimelineEvent,
} from '../src/platform/history.ts';
export { describeResult, newResults, TIMED_OUT } from '../src/platform/job-results.ts';
export {
  jobResultSchema,
  type JobObservation,
  type JobResult,
  type JobRun,
  type JobStatus,
} from '../src/platform/job-status.ts';
export { readyText } from '../src/platform/ready-text.ts';
export { rolloutRequestsSchema, type RolloutStatus } from '../src/platform/rollout-status.ts';
export {
  sendOnce,
  sendSmokeRequest,
  withDefaultHost,
  type SmokeResult,
} from '../src/platform/smoke-request.ts';
export {
  STATUS_SCHEMA,
  type ContractStatus,
  type InstanceStatus,
  type MemberStatus,
  type NotifyStatus,
  type NotifyTest,
  type ServiceStatus,
  type Status,
  type UnresponsiveProcess,
} from '../src/platform/status.ts';
export {
  compareVersions,
  isTooOld,
  OLDEST_RUNNING,
  UNREPORTED,
  type VersionMismatch,
} from '../src/platform/version-mismatch.ts';
export { DRILL_FAILURES, DRILL_PHASE_MS } from '../src/scaling/canary/drill-canary.ts';
export { describeStep, stepLength } from '../src/scaling/canary/verdict.ts';
export { requireService, requireWithinBounds } from '../src/scaling/override-checks.ts';
export type { RolloutRequest, RolloutRequests } from '../src/scaling/rollout-request.ts';
export { longestRelease } from '../src/release/longest-release.ts';
export { sightingOf } from '../src/release/milestones.ts';
export type { ReleaseReport, ServiceReport } from '../src/platform/release-report.ts';
export { adviceFor } from '../src/platform/combined-migrations.ts';
