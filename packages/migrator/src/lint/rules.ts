/** The rules of `migrate lint`. Pure. */

import { InvalidMigrations } from '../migration-failure.ts';
import type { MigrationSet } from '../files/migration-set.ts';

export const rules = {
  fails: 'the statement fails after the earlier ones have run',
  'breaks-statement': 'the running version sends something that the server then refuses',
  'changes-result': 'the running version reads something different than before',
  'changes-effect': 'the running version writes something different than before',
  'adds-warning': 'the server warns about what the running version sends',
  'refuses-values': 'values that the running version may send are refused, or do something else',
  'removes-name': 'what the running version may use is gone',
  'requires-value': 'an INSERT of the running version may be refused',
  'breaks-object': 'a view or a trigger refers to something that is gone',
  'restarts-sequence': 'a sequence returns the same numbers again',
  'copies-table': 'the table is copied and the application cannot write to it meanwhile',
  'blocks-writes': 'the application cannot write to the table meanwhile',
  'locks-rows':
    'the application cannot write to the rows that the statement reads or changes until it is done',
  'stalls-cluster': 'writes block on every node of the cluster meanwhile',
  'rebuilds-table': 'the table is rebuilt, which takes time, disk and replication',
  'unsafe-engine': 'the rows of a table with this engine can differ between servers',
  'no-primary-key': 'other servers may scan the table for each changed row',
  'server-dependent': 'other servers and a replay of the binary log can get other values',
  'changes-others': 'a baseline assigned this object to another application',
} as const;

export type LintRule = keyof typeof rules;

/** @throws UserError that lists every `allow` directive with an unknown rule */
export function requireKnownRules({ files }: MigrationSet): void {
  const unknown = files.flatMap(({ file, statements }) =>
    statements.flatMap(({ line, allowances }) =>
      allowances
        .filter(({ rule }) => !Object.hasOwn(rules, rule))
        .map(({ rule }) => `${file}:${line}: there is no rule ${rule}`),
    ),
  );
  if (unknown.length === 0) return;
  const known = `the rules are ${Object.keys(rules).join(', ')}`;
  throw new InvalidMigrations('an "allow" directive must name a rule', [...unknown, known]);
}
