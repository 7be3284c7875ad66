/** Prepares, guards and supervises one server and its data, and runs MariaDB's tools. */
export { serverMetrics } from '../src/metrics/server-metrics.ts';
export { lastUsedVersion, pathForFolder } from '../src/programs/data-version.ts';
export {
  withTemporaryServer,
  type TemporaryServer,
  type TemporaryServerOptions,
} from '../src/programs/temporary-server.ts';
export { DIES_WITH_PARENT, startTool, type ToolEnvironment } from '../src/programs/tools.ts';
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
export { restingPause } from '../src/server/idle-polling.ts';
export { isServerOutdated } from '../src/server/outdated-server.ts';
export { PREFLIGHT_VARIABLE, type PreflightRequest } from '../src/server/preflight-request.ts';
export { preflight } from '../src/server/preflight.ts';
export type { DesiredServer } from '../src/server/prepare-server.ts';
export { loadsLockPlugin, serverPaths } from '../src/server/server-config.ts';
export type { ServerProcess } from '../src/server/server-process.ts';
export { ServerSupervisor } from '../src/server/server-supervisor.ts';
export { ServerWatch, type ServerProbe } from '../src/server/server-watch.ts';
export { volumeOf } from '../src/server/volume.ts';
export { TOLERATE_MEMORY_TABLES } from '../src/tables/memory-tables.ts';
export { storedTables } from '../src/tables/stored-tables.ts';
