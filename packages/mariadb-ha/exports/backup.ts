/** What backups and second sites need of a server: its binary log, base backups and restored data. */
export type {
  ApplyRequest,
  BackupServer,
  BridgeRequest,
  FollowRequest,
  FollowResult,
  OnProgress,
  PositionRequest,
  SiteServer,
  StoredPosition,
} from '../src/backup/backup-server.ts';
export {
  BINLOG_MAGIC,
  erasuresOf,
  EventReader,
  isHeartbeat,
  isHousekeeping,
  transactionsIn,
  type LogEvent,
  type Transaction,
} from '../src/backup/binlog-events.ts';
export type { LogBatch, LogOffset, LogPosition, LogRead } from '../src/backup/binlog-scan.ts';
export {
  allObjects,
  allTables,
  hasSnapshot,
  portableDefinition,
  type DigestLine,
} from '../src/backup/live-digest.ts';
export { LocalServer, move, SINGLE_SERVER } from '../src/backup/local-server.ts';
export { isOmitted, type OmittedTable } from '../src/backup/omitted-tables.ts';
export { prepareBase, replayOptions } from '../src/backup/prepare-base.ts';
export { remoteServer } from '../src/backup/remote-server.ts';
export { haveSettingsChanged, shapingSettings } from '../src/backup/replay-settings.ts';
export { restoredPosition, SEQUENCES_PER_RESTORE, swapInRestore } from '../src/backup/restored-data.ts';
export type { EventStatus, StoredEvent } from '../src/events/event-plan.ts';
export { readEvents, restoreEventStatuses } from '../src/events/event-sql.ts';
export { sequenceOf } from '../src/replication/gtid.ts';
export { FENCE, replacePositionSql, SERVER_ERROR, UNCERTAIN } from '../src/site/fence.ts';
export { LocalSite } from '../src/site/local-site.ts';
