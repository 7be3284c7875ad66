/** The desired and observed state of a router, and the changes between them. */
export { RouterChanges, type RouterChange, type RouterStructure } from '../src/router/router-changes.ts';
export type { ServiceVersions } from '../src/router/config/skew-protection.ts';
export {
  hasSameAddress,
  planServers,
  serverStateOf,
  versionsOf,
  type DesiredBackendServer,
  type RoutedInstance,
} from '../src/router/router-plan.ts';
export { NOTHING_NOTICED, reportChanges, type RouterReport } from '../src/router/router-report.ts';
export {
  addCounts,
  NO_RESPONSES,
  trafficTotals,
  versionCounters,
  type ResponseCounts,
  type TrafficTotals,
  type VersionCounters,
} from '../src/router/runtime/counters-schema.ts';
export { decodeStoredText, decodeTableText, HISTORY_KEY, TABLE_KEY } from '../src/handoff/table-text.ts';
