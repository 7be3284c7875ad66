/** The advice that `migrate lint` gives for each finding. Pure. */

import type { ChangeTraits } from './change-traits.ts';
import type { LintRule } from './rules.ts';
import type { RemovedName } from './schema-names.ts';

/** How the advice refers to a contract migration, which removes what older versions need. */
export const contractDirective = 'with "-- holdfast: contract"';

const contractLater = `expand first: add the new form beside the old one and keep both in sync (with a trigger, a default, or a view under the old name); drop the old one in a file ${contractDirective}`;

/** The advice by server error number. See https://mariadb.com/kb/en/mariadb-error-codes/. */
const byCode = new Map<number, string>([
  [1054, `the old column has to stay: ${contractLater}`],
  [
    1146,
    'the old name has to stay: in one RENAME TABLE a TO b, c TO a, with c a table or a view that takes its place',
  ],
  [1305, `the routine has to stay: use CREATE OR REPLACE, and drop it in a file ${contractDirective}`],
  [1318, "keep the routine's parameters: create the new form under another name"],
  [
    1136,
    'an INSERT without column names depends on the column count: add the column as INVISIBLE, or in another table',
  ],
  [1364, `give the column a default, or let it be NULL; drop the default in a file ${contractDirective}`],
  [
    1048,
    `let the column be NULL until no old version writes NULL; then NOT NULL in a file ${contractDirective}`,
  ],
  [1052, 'the new column has the name of one in a joined table: give it another name'],
  [
    1062,
    `create the index without UNIQUE first, have the new version avoid duplicates, and add UNIQUE in a file ${contractDirective}`,
  ],
  [1176, `the index is named by a query: drop it in a file ${contractDirective}`],
  [1191, `a full text search needs exactly this index: drop it in a file ${contractDirective}`],
  [1264, `keep the wide type until no old version writes to it; narrow it in a file ${contractDirective}`],
  [1265, 'keep allowing the old values until no old version writes them'],
  [
    1267,
    'both columns of a comparison get the same collation in one release: add a new column with it and move to that',
  ],
  [1366, 'the character set has to hold all that the old version writes: add a new column and move to it'],
  [1406, `keep the long type until no old version writes to it; shorten it in a file ${contractDirective}`],
  [1452, `the old version writes values without a match: add the foreign key in a file ${contractDirective}`],
  [
    1451,
    `the old version deletes rows that are referenced: add the foreign key in a file ${contractDirective}`,
  ],
  [1526, 'add a partition for the rest: VALUES LESS THAN (MAXVALUE)'],
  [
    1906,
    'a generated column cannot be written: keep both as plain columns, synced by triggers, until the contract migration',
  ],
  [4025, `the old version writes what the CHECK forbids: add it in a file ${contractDirective}`],
]);

const byRule: Readonly<Record<LintRule, string>> = {
  fails:
    'correct the statement; if only the shadow lacks something that it needs, such as a plugin, allow it to fail: -- holdfast: allow fails REASON',
  'breaks-statement': contractLater,
  'changes-result': `what the old version reads has to stay as it is: ${contractLater}`,
  'changes-effect': `what the old version writes has to stay as it is: ${contractLater}`,
  'adds-warning': contractLater,
  'refuses-values': contractLater,
  'removes-name': contractLater,
  'requires-value':
    'give the column a default, or let it be NULL, until no instance of the old version is left',
  'breaks-object':
    'recreate the view or trigger in the same migration with CREATE OR REPLACE, or keep what it refers to',
  'restarts-sequence': 'create a new sequence, and let the new version use that',
  'copies-table':
    'add a new column instead and fill it with a backfill; or allow it where the table is small',
  'blocks-writes': 'run it when there are no writes, or allow it where the table is small',
  'locks-rows': 'process the rows in chunks, in a separate file with "-- holdfast: backfill TABLE by KEY"',
  'stalls-cluster':
    'add a new column at the end, which is instant, and fill it with a backfill; or allow it and run it when there are no writes',
  'unsafe-engine': 'use ENGINE=InnoDB',
  'no-primary-key': 'give the table a primary key',
  'server-dependent': 'compute the values with UPDATE or a backfill, whose rows are replicated',
  'changes-others': 'leave it to the application that owns it',
  'rebuilds-table':
    'add a new column at the end instead, which is instant; or allow it where the table is small',
};

const otherCollation = `the new collation or type treats distinct values as equal: keep the columns of unique keys unchanged, with their own COLLATE, until a file ${contractDirective}`;
const otherDefault = `let the new version supply the value itself, and change the default in a file ${contractDirective}`;

/** Errors that mean that a name is gone, or that the column count has changed. */
const nameCodes = new Set([1054, 1136, 1146, 1305, 4091]);
/** The rules that report a removed name when no statement fails. */
const nameRules = new Set<LintRule>(['changes-result', 'removes-name']);

export interface FindingCause extends Partial<ChangeTraits> {
  readonly rule: LintRule;
  /** The server's error number. */
  readonly code?: number;
}

/** Returns the rewrite that would avoid this finding. */
export function rewriteOf(cause: FindingCause): string {
  const { rule, code, gone = [] } = cause;
  const isByName = code === undefined ? nameRules.has(rule) : nameCodes.has(code);
  const [name] = isByName ? gone.toSorted((a, b) => matchScore(b, code) - matchScore(a, code)) : [];
  if (name) return keepName(name);
  return byChange(cause) ?? byCode.get(code ?? 0) ?? byRule[rule];
}

function byChange({ rule, code, hasNewKey, hasNewDefault }: FindingCause): string | undefined {
  if (code === 1062 && hasNewKey === false) return otherCollation;
  return rule === 'changes-effect' && hasNewDefault === true ? otherDefault : undefined;
}

/** Scores 1 if the name is of the kind (table or column) that the error is about. */
function matchScore({ column }: RemovedName, code: number | undefined): number {
  return (column === undefined) === (code === 1146) ? 1 : 0;
}

function keepName({ kind, column, successor }: RemovedName): string {
  if (successor === undefined) {
    return column === undefined
      ? `leave the ${kind} where it is in this release, and drop it in a file ${contractDirective}, which runs when no instance of the old version is left`
      : `leave the column where it is in this release, with a default or NULL if the new version does not write it, and drop it in a file ${contractDirective}, which runs when no instance of the old version is left`;
  }
  return column === undefined
    ? `the old name has to stay: in one RENAME TABLE a TO b, c TO a, with c a view that takes its place; drop that in a file ${contractDirective}`
    : `add ${successor} as a new column, keep both in sync with triggers, fill it with a backfill, and drop the old one in a file ${contractDirective}`;
}

/** The advice for something that is missing between two statements and back afterwards. */
export const withoutGap =
  'leave no gap: CREATE OR REPLACE instead of DROP and CREATE, one ALTER TABLE instead of two, one RENAME TABLE for all names';

/** The advice for something that a contract migration removes, as it is meant to. */
export const inContract =
  'nothing, if the version of this release does not need it: a contract runs when no instance of an older one is left';
