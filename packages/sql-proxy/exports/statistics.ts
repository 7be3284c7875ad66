/** Stores and ranks the statements that the proxies have counted. */
export { labelledUser, VERSION_LENGTH } from '../src/statistics/instance-label.ts';
export type { PlanStep } from '../src/statistics/query-figures.ts';
export {
  changedQueries,
  planChange,
  rankQueries,
  type Performance,
  type QueryRanking,
  type RankedQuery,
  type RankingRequest,
} from '../src/statistics/query-ranking.ts';
export { QueryStore } from '../src/statistics/query-store.ts';
export { sendReport, STATEMENTS_PATH } from '../src/statistics/remote-reports.ts';
