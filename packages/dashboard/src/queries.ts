/** Prepares the ranking of statements for the page. Pure. */
import { defined } from '@holdfast/base';
import { changeText } from '@holdfast/client/database';
import { changedQueries, type QueryRanking } from '@holdfast/sql-proxy/statistics';
import type { Queries } from './view.ts';

/** What a release has slowed down or added comes first, and then the rest by total time. */
export function queriesView({ queries, ...totals }: QueryRanking): Queries {
  const ordered = [...changedQueries(queries), ...queries.filter(({ change }) => change === undefined)];
  return {
    ...totals,
    queries: ordered.map((query) => ({
      ...query,
      ...defined({ changeText: changeText(query) }),
    })),
  };
}
