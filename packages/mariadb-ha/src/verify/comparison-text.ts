/** Puts the comparison of the servers into words, for the status, the commands and the log. Pure. */
import { counted, listed, printable, timeText, unquoted } from '@holdfast/base/text';
import type { ComparisonProgress, ComparisonStatus, Difference } from './comparison-status.ts';

/** @param hasKeys keys are the application's data, so the log has none */
export function differenceText({ server, table, kind, range }: Difference, { hasKeys = true } = {}): string {
  const what = kind === 'definition' ? `the definition of ${table}` : `the rows of ${table}`;
  const where = range === undefined || !hasKeys ? '' : `, ${range}`;
  return printable(`${server} differs from the primary in ${what}${where}`);
}

export function progressText({ done, total, table, rows = 0 }: Omit<ComparisonProgress, 'reason'>): string {
  const position = rows === 0 ? '' : ` after ${counted(rows, 'row')}`;
  return `${done} of ${counted(total, 'table')}${table === undefined ? '' : `, now ${printable(table)}${position}`}`;
}

export function isDiffering(status: ComparisonStatus | undefined): boolean {
  return status?.state === 'differs' || status?.state === 'repairing';
}

/** @param flags those that point a command at the application, such as ` --context prod` */
export function repairAdvice(flags: string): string {
  return `To give every server the primary's data, and keep what it had: holdfast database verify --repair${flags}`;
}

/** Returns one sentence about the state. */
export function comparisonSentence(status: ComparisonStatus, flags = ''): string {
  const { state, comparedAt, differences, repairing, problem } = status;
  const servers = [...new Set(differences.map(({ server }) => server))];
  const differ = `${listed(servers)} ${servers.length === 1 ? 'differs' : 'differ'} from the primary`;
  switch (state) {
    case 'equal':
      return `The servers had the same data when they were last compared, at ${timeText(Math.floor((comparedAt ?? 0) / 1_000) * 1_000)}.`;
    case 'comparing':
      return comparingSentence(status);
    case 'repairing':
      return `${differ}. ${repairing === undefined ? 'A repair is about to begin' : `${repairing} is being re-cloned`}.`;
    case 'differs':
      return `${differ}. ${problem === undefined ? '' : `${printable(unquoted(problem))}. `}${repairAdvice(flags)}`;
    case 'failed':
      return `${printable(unquoted(problem ?? ''))}. To try again: holdfast database verify${flags}`;
  }
}

function comparingSentence({ progress, unverified, comparedAt }: ComparisonStatus): string {
  if (progress !== undefined) return `The servers are being compared: ${progressText(progress)}.`;
  if (comparedAt === undefined)
    return 'The servers have not been compared yet. That begins once all of them replicate.';
  if (unverified === undefined) return 'The servers are being compared.';
  return `${listed(unverified)} ${unverified.length === 1 ? 'has' : 'have'} yet to be compared with the primary, after a schema change.`;
}

/** Returns the differences, the tables that are left out, and the state. */
export function comparisonLines(status: ComparisonStatus, flags = ''): string[] {
  const { differences, skipped = [] } = status;
  return [
    ...differences.map((one) => differenceText(one)),
    ...skipped.map(({ table, reason }) => printable(`not compared: ${table}: ${reason}`)),
    comparisonSentence(status, flags),
  ];
}
