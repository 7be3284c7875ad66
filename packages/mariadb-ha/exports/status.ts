/** The states that servers report, and the texts that describe them. */
export { agentStateSchema, type AgentState } from '../src/agent/agent-state.ts';
export { failoverReadiness, type FailoverReadiness } from '../src/cluster/failover-readiness.ts';
export { outageText } from '../src/cluster/outage.ts';
export { AWAITS_RESTART, nextToRestart, whyRestartWaits } from '../src/cluster/restart-order.ts';
export { isRecentConflict } from '../src/galera/wsrep-status.ts';
export { needsOperator } from '../src/recovery/data-report.ts';
export { isDataLost } from '../src/recovery/lost-data.ts';
export { serverState, type ServerState } from '../src/server/server-state.ts';
export { fullVolume, shouldGrow, volumeWarnings } from '../src/storage/volume-warning.ts';
export {
  comparisonStatus,
  isUnverified,
  mayDiffer,
  type VerifyRequest,
} from '../src/verify/comparison-record.ts';
export {
  comparisonStatusSchema,
  type ComparisonStatus,
  type Difference,
} from '../src/verify/comparison-status.ts';
export {
  comparisonLines,
  comparisonSentence,
  differenceText,
  isDiffering,
  progressText,
  repairAdvice,
} from '../src/verify/comparison-text.ts';
