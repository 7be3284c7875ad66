/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { continuousLogs } from '../src/backup/binlog-files.ts';
export { locate, scan } from '../src/backup/binlog-scan.ts';
export { serverOver } from '../src/backup/remote-server.ts';
export { wsrepProblem, wsrepStatus } from '../src/galera/wsrep-status.ts';
export { blockedText, type MemberReport } from '../src/recovery/data-report.ts';
export { initialiseDataFolder } from '../src/server/data-folder.ts';
