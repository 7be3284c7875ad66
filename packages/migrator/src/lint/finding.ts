/** A finding of `migrate lint`, and how a file's directives affect it. Pure. */

import { shownStatement } from '../migration-failure.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { nameOf, type RecordedStatement } from './recording.ts';
import { inContract, rewriteOf, withoutGap } from './advice.ts';
import type { ChangeTraits } from './change-traits.ts';
import { rules, type LintRule } from './rules.ts';

/** How one statement of the running version is affected. */
export interface AffectedStatement {
  /** The recorded statement's name or text. */
  readonly statement: string;
  /** The services or database accounts that were seen to send it. */
  readonly seen?: readonly string[];
  readonly what: string;
  /** The later statement of the migration after which it works again, as FILE:LINE. */
  readonly until?: string;
}

export interface LintFinding {
  readonly rule: LintRule;
  /** An error fails the lint. */
  readonly severity: 'error' | 'warning';
  readonly file: string;
  /** The 1-based line number. */
  readonly line: number;
  /** The migration's statement, shortened and without passwords. */
  readonly statement: string;
  readonly message: string;
  readonly uses: readonly AffectedStatement[];
  /** How to rewrite the statement to avoid the finding. */
  readonly rewrite: string;
  /** The reason from the file's `allow` directive. */
  readonly allowed?: string;
}

export interface FindingInput extends Partial<ChangeTraits> {
  readonly rule: LintRule;
  readonly severity?: LintFinding['severity'];
  readonly message?: string;
  readonly uses?: readonly AffectedStatement[];
  /** The server's error number. */
  readonly code?: number;
  /** Specific advice, which replaces the rule's general advice. */
  readonly rewrite?: string;
}

/** Builds the entry for an affected recorded statement. */
export function affectedStatement(recorded: RecordedStatement, what: string): AffectedStatement {
  const { seen } = recorded;
  return { statement: nameOf(recorded), ...(seen === undefined ? {} : { seen }), what };
}

/** Builds the finding for one migration statement, taking its file's directives into account. */
export function findingOf({ file, statement }: MigrationStep, found: FindingInput): LintFinding {
  const { rule, uses = [] } = found;
  const allowance = statement.allowances.find((allowance) => allowance.rule === rule);
  const isGap = uses.length > 0 && uses.every(({ until }) => until !== undefined);
  return {
    rule,
    severity: allowance ? 'warning' : (found.severity ?? severityIn(file.phase, rule)),
    file: file.file,
    line: statement.line,
    statement: shownStatement(statement.sql),
    message: found.message ?? rules[rule],
    uses,
    rewrite: isForOthers(file.phase, found)
      ? inContract
      : isGap
        ? withoutGap
        : (found.rewrite ?? rewriteOf(found)),
    ...(allowance ? { allowed: allowance.reason } : {}),
  };
}

/** Returns whether the finding affects only older versions, which are gone when a contract migration runs. */
function isForOthers(phase: string, { rule, severity }: FindingInput): boolean {
  return phase === 'contract' && severity === undefined && rule !== 'fails';
}

/** A contract migration runs when no instance of an older version is left, so nothing still sends what it breaks. */
function severityIn(phase: string, rule: LintRule): LintFinding['severity'] {
  return phase === 'contract' && rule !== 'fails' ? 'warning' : 'error';
}
