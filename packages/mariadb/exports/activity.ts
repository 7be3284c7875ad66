/** What a server is doing: its connections, statements and locks. */
export { MARK_AS_SHELL, ownerOf, type ServerConnection } from '../src/activity/connections.ts';
export type { DatabaseUse } from '../src/activity/database-use.ts';
export { DatabaseWatch, watchFor } from '../src/activity/database-watch.ts';
export { attemptSql, PAUSE_SECONDS, pauseSql } from '../src/activity/lock-retry.ts';
export { LockWatch } from '../src/activity/lock-watch.ts';
export {
  schemaChangedAt,
  serverActivity,
  type KillOutcome,
  type ServerActivity,
} from '../src/activity/server-activity.ts';
export { READ_LENGTH, shortened, statementShape } from '../src/activity/statement-shape.ts';
export {
  ACTIVITY_PATH,
  LONGEST_WATCH,
  PROOF_HEADER,
  provesWatch,
  watchProof,
} from '../src/activity/watch-request.ts';
