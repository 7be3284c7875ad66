/** The desired and observed state of a router, and the changes between them. Pure. */
export {
  decodeStoredText,
  decodeStructure,
  decodeTableText,
  HISTORY_KEY,
  STRUCTURE_KEY,
  TABLE_KEY,
  type PublishedBackend,
  type PublishedStructure,
} from '../src/router/published-structure.ts';
export { RouterChanges, type RouterChange, type RouterStructure } from '../src/router/router-changes.ts';
export { hasSameAddress, planServers, type DesiredBackendServer } from '../src/router/router-plan.ts';
export { NOTHING_NOTICED, reportChanges, type RouterReport } from '../src/router/router-report.ts';
export {
  instanceState,
  pinState,
  routerState,
  TOKEN_HEADER,
  versionCounters,
  type RoutedInstanceState,
  type RoutedServerState,
  type RouterState,
  type VersionCounters,
} from '../src/router/router-state.ts';
