/** Describes the performance of a statement, for the command line and the dashboard. Pure. */
import { duration } from '@holdfast/base/text';
import { planChange, type Performance, type RankedQuery } from '@holdfast/sql-proxy/statistics';

/** Returns `0.25 ms`, `38 ms` or `4.2 s`. */
export function shortDuration(ms: number): string {
  return ms < 1_000 ? `${Number(ms.toPrecision(ms < 100 ? 2 : 3))} ms` : duration(ms);
}

/** An estimate begins with `~`. */
export function rowsText({ rowsExamined, isEstimated }: Performance): string {
  return rowsExamined === undefined
    ? '-'
    : `${isEstimated === true ? '~' : ''}${rowsExamined.toLocaleString('en')}`;
}

/** Says what the last release has done to a statement. */
export function changeText({ change }: RankedQuery): string | undefined {
  if (change?.kind !== 'slower') return change?.kind;
  const { before, after } = change;
  const hasRows =
    before.rowsExamined !== undefined &&
    after.rowsExamined !== undefined &&
    rowsText(before) !== rowsText(after);
  return [
    `slower: median ${shortDuration(before.p50)}, now ${shortDuration(after.p50)}`,
    ...(hasRows ? [`rows examined ${rowsText(before)}, now ${rowsText(after)}`] : []),
    ...[planChange(change) ?? []].flat(),
  ].join('; ');
}

/** Says where a statement of a service with `spreadReads` has run. */
export function spreadText({ spread }: RankedQuery): string | undefined {
  if (spread === undefined) return undefined;
  const { onReplicas, reason } = spread;
  if (onReplicas === 100) return 'on replicas';
  const where = onReplicas === 0 ? 'on the primary' : `${onReplicas} % on replicas, the rest on the primary`;
  return reason === undefined ? where : `${where}: ${reason}`;
}
