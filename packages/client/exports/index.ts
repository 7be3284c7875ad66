/** `AppClient`, which each platform implements, and the way to connect to it. */
export type {
  AppClient,
  DatabaseClient,
  LedgerAccess,
  LogLine,
  LogQuery,
  PlatformAccess,
  Platforms,
  RouterAccess,
  RouterRequest,
  Target,
  UrlRequest,
} from '../src/app-client.ts';
export { connect, onPlatform, platformOf } from '../src/connect.ts';
export { backupFindings, dotenvFinding, keyFindings, type Finding } from '../src/finding.ts';
export { initialDataAdvice } from '../src/initial-data-advice.ts';
export { listen, type Relay } from '../src/local-port.ts';
export { inTimeOrder, timedByText, WITH_CONTROLLER } from '../src/log-order.ts';
export type { OneOffCommand } from '../src/one-off-command.ts';
export { backupWarnings, describeProblems, targetFlags } from '../src/problems.ts';
export { requireVolume, type VolumeCommand, type VolumeName } from '../src/volumes/volume-command.ts';
