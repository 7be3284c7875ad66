/** Prepares, guards and supervises one server and its data. */
export { serverMetrics } from '../src/metrics/server-metrics.ts';
export { DataGuard, GUARD_INTERVAL_MS, type RecordStore } from '../src/server/data-guard.ts';
export {
  acceptance,
  advanced,
  EXISTED,
  isMismatchProblem,
  mismatchProblem,
  nextStamp,
  stampOfLease,
} from '../src/server/data-record.ts';
export { parseStamp, readStampFile, storedData, type DataStamp } from '../src/server/data-stamp.ts';
export { restingPause } from '../src/server/lull.ts';
export {
  PREFLIGHT_VARIABLE,
  preflightSchema,
  type PreflightRequest,
} from '../src/server/preflight-request.ts';
export { preflight } from '../src/server/preflight.ts';
export type { DesiredServer } from '../src/server/prepare-server.ts';
export { loadsLockPlugin, memoryIn, serverPaths, writesBinlog } from '../src/server/server-config.ts';
export { ServerSupervisor } from '../src/server/server-supervisor.ts';
export { ServerWatch, type ServerProbe } from '../src/server/server-watch.ts';
export { formerDefaults, needsUpgrade, upgradeData } from '../src/server/upgrade-data.ts';
export { volumeOf } from '../src/server/volume.ts';
