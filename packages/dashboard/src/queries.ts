/** Prepares the ranking of statements for the page. Pure. */
import { defined } from '@holdfast/base';
import { changeText, spreadText } from '@holdfast/client/database';
import { changedQueries, type QueryRanking, type RankedQuery } from '@holdfast/sql-proxy/statistics';
import type { Queries, Query } from './view.ts';

export function queriesView({ queries, ...totals }: QueryRanking): Queries {
  const described = (query: RankedQuery): Query => ({
    ...query,
    ...defined({ changeText: changeText(query), spreadText: spreadText(query) }),
  });
  const slower = changedQueries(queries).filter(({ change }) => change?.kind === 'slower');
  return { ...totals, queries: queries.map(described), slower: slower.map(described) };
}
