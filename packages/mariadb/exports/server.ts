/** Finds and starts MariaDB's programs, and explains their failures. */
export { connectionWarning, countByUserFrom, IS_FULL } from '../src/server/connection-warning.ts';
export {
  CANNOT_ROLL_BACK,
  diagnose,
  knownCause,
  volumeProblem,
  type VolumeUsage,
} from '../src/server/diagnosis.ts';
export { forgetSeries, pathForFolder, pathForVersion, selectSeries } from '../src/server/installed-series.ts';
export { LockWatch } from '../src/server/lock-watch.ts';
export { offlineServer } from '../src/server/offline-server.ts';
export { quotedOption } from '../src/server/option-file.ts';
export { presentRedoLog, redoLogSize, SMALLEST_REDO_LOG } from '../src/server/redo-log.ts';
export {
  isRunning,
  type ServerCommand,
  type ServerProcess,
  type ServerRun,
} from '../src/server/server-process.ts';
export { OWN_SESSION, ServerSession, type ServerRow } from '../src/server/server-session.ts';
export {
  checkInstalled,
  checkSeries,
  claimData,
  compareSeries,
  dataVersion,
  lastUsedVersion,
  parseVersion,
  programVersion,
  refuseDowngrade,
  seriesOf,
  TESTED_SERIES,
  type ServerVersion,
} from '../src/server/server-version.ts';
export {
  withTemporaryServer,
  type TemporaryServer,
  type TemporaryServerOptions,
} from '../src/server/temporary-server.ts';
export {
  DIES_WITH_PARENT,
  startTool,
  ToolFailure,
  withLogin,
  type Tool,
  type ToolEnvironment,
} from '../src/server/tools.ts';
export { installedZones } from '../src/time-zones/installed-zones.ts';
export { offsetChanges } from '../src/time-zones/offset-changes.ts';
export { timeZoneTables } from '../src/time-zones/zone-tables.ts';
