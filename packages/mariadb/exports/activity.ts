/** Running statements, locks, and statistics of queries. */
export { ownerOf, type ServerConnection } from '../src/activity/connections.ts';
export type { DatabaseUse } from '../src/activity/database-use.ts';
export { DatabaseWatch, watchFor } from '../src/activity/database-watch.ts';
export { attemptSql, PAUSE_SECONDS, pauseSql } from '../src/activity/lock-retry.ts';
export {
  bucketOf,
  noFigures,
  type Examination,
  type Figures,
  type PlanStep,
  type StatementReport,
} from '../src/activity/query-figures.ts';
export {
  changedQueries,
  planChange,
  rankQueries,
  type Performance,
  type QueryRanking,
  type RankedQuery,
  type RankingRequest,
} from '../src/activity/query-ranking.ts';
export { QueryStore } from '../src/activity/query-store.ts';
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
