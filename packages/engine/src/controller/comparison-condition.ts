/** Says whether the database's servers have the same data, for the App's condition and the dashboard. Pure. */
import type { ComparisonStatus } from '@holdfast/mariadb-ha/status';
import type { StatusCondition } from './status-condition.ts';

/** A message names this many tables of a server. */
const MOST_TABLES = 3;

/** The message has no progress and no keys, so it changes only with the result. */
export function comparisonCondition(comparison: ComparisonStatus): StatusCondition {
  const { state, comparedAt, unverified = [], problem } = comparison;
  const type = 'DatabaseConsistent';
  if (state === 'differs' || state === 'repairing') {
    const message = [...differingServers(comparison), ...(problem === undefined ? [] : [problem])].join('; ');
    return { type, status: 'False', reason: state === 'differs' ? 'Differs' : 'Repairing', message };
  }
  if (problem !== undefined) return { type, status: 'Unknown', reason: 'Failed', message: problem };
  if (unverified.length > 0) {
    const message = `not compared with the primary yet: ${unverified.join(', ')}`;
    return { type, status: 'Unknown', reason: 'Comparing', message };
  }
  // The last result stands while a scheduled or requested comparison runs.
  return comparedAt === undefined
    ? { type, status: 'Unknown', reason: 'Comparing', message: 'the servers have not been compared yet' }
    : { type, status: 'True', reason: 'Equal', message: 'the last comparison found no difference' };
}

function differingServers({ differences }: ComparisonStatus): string[] {
  return [...Map.groupBy(differences, ({ server }) => server)].map(([server, found]) => {
    const tables = [...new Set(found.map(({ table }) => table))];
    const more = tables.length > MOST_TABLES ? ` and ${tables.length - MOST_TABLES} more` : '';
    return `${server} differs from the primary in ${tables.slice(0, MOST_TABLES).join(', ')}${more}`;
  });
}
