/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { EventSplitter } from '../src/backup/binlog-events.ts';
export { continuousLogs } from '../src/backup/binlog-files.ts';
export { locate, scan } from '../src/backup/binlog-scan.ts';
export { serverOver } from '../src/backup/remote-server.ts';
export { replaySettings } from '../src/backup/replay-settings.ts';
export { wsrepProblem, wsrepStatus } from '../src/galera/wsrep-status.ts';
export { dataVersion } from '../src/programs/data-version.ts';
export { diagnose } from '../src/programs/diagnosis.ts';
export { blockedText, type MemberReport } from '../src/recovery/data-report.ts';
export { initialiseDataFolder } from '../src/server/data-folder.ts';
export { POLICY_KEY } from '../src/settings/default-settings.ts';
export { givenSettingsFile } from '../src/settings/live-settings.ts';
