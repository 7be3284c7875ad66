/** Reports what a lint run could not check, as messages and as data. Pure. */

import type { ReplayBaseline } from './replay/baseline.ts';
import type { LintFinding } from './finding.ts';
import { nameOf, type StatementRecording } from './recording.ts';

/** A recorded statement that cannot be checked, because it already fails before the migration. */
export interface UntriedStatement {
  /** Its name or text. */
  readonly statement: string;
  /** The services or accounts that were seen to send it. */
  readonly seen?: readonly string[];
  /** The server's error. */
  readonly reason: string;
}

export function untriedStatements({ untried }: ReplayBaseline): UntriedStatement[] {
  return untried.map(({ recorded, reason }) => ({
    statement: nameOf(recorded),
    ...(recorded.seen === undefined ? {} : { seen: recorded.seen }),
    reason,
  }));
}

export function describeUntried({ statement, reason }: UntriedStatement): string {
  return `"${statement}" does not work before the migration: ${reason}`;
}

export function notChecked(
  recording: StatementRecording | undefined,
  baseline: ReplayBaseline,
  findings: readonly LintFinding[],
): string[] {
  const failed = findings
    .filter(({ rule }) => rule === 'fails')
    .map(({ file, line, allowed }) =>
      allowed === undefined
        ? 'what comes after the statement that fails'
        : `what ${file}:${line} does, since it fails`,
    );
  return [...notSent(recording, baseline), ...failed];
}

function notSent(recording: StatementRecording | undefined, baseline: ReplayBaseline): string[] {
  if (!recording || recording.statements.length === 0) {
    const why = recording ? 'the recording has no statement' : 'there is no recording of what it sends';
    return [`what the running version would notice: ${why}; create one with holdfast migrate record`];
  }
  const empty = baseline.statements
    .filter(({ isWrite, done }) => !isWrite && done.results.every(({ rows }) => rows.length === 0))
    .map(
      ({ recorded }) =>
        `"${nameOf(recorded)}" finds no rows: only errors and the columns of its result are compared`,
    );
  return [...untriedStatements(baseline).map(describeUntried), ...empty];
}
