/** Finds the unsafe tables that a series of statements introduces, from their schema changes on the shadow. Pure. */

import type { SeveralServers } from '@holdfast/mariadb/options';
import { definedTable, tableProblems, type TableFacts, type TableProblem } from '@holdfast/mariadb/tables';
import type { SchemaChange } from '../schema/schema-difference.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';

export interface ChangingStep {
  readonly step: MigrationStep;
  readonly changes: SchemaChange;
}

export interface NewProblem extends TableProblem {
  /** The statement that introduced it. */
  readonly step: MigrationStep;
  readonly engine: string;
  /** No later statement fixes or drops the table. */
  readonly remains: boolean;
}

/** A table before and after a statement. Each side is undefined if the table does not exist then. */
export interface TableTransition {
  readonly before: TableFacts | undefined;
  readonly after: TableFacts | undefined;
}

export function tableChanges(changes: SchemaChange): TableTransition[] {
  return changes
    .filter(({ object }) => object.startsWith('table '))
    .map(({ object, found, expected }) => {
      const table = (definition: string | undefined): TableFacts | undefined =>
        definition === undefined ? undefined : definedTable(object.slice('table '.length), definition);
      return { before: table(found), after: table(expected) };
    });
}

type Problem = Omit<NewProblem, 'step' | 'remains'>;

/** A problem that a table had before the first statement is not new, even if the table is altered or renamed. */
export function newProblems(steps: readonly ChangingStep[], topology: SeveralServers): NewProblem[] {
  const problemsOf = (table: TableFacts | undefined): Problem[] =>
    table ? tableProblems(table, topology).map((problem) => ({ ...problem, engine: table.engine })) : [];
  let open: NewProblem[] = [];
  const fixed: NewProblem[] = [];
  for (const { step, changes } of steps) {
    const tables = tableChanges(changes);
    const had = tables.flatMap(({ before }) => problemsOf(before));
    const has = tables.flatMap(({ after }) => problemsOf(after));
    const gone = had.filter((old) => !has.some((problem) => isSame(old, problem)));
    const origins = new Set(open.filter((known) => gone.some((old) => isSame(old, known))));
    open = open.filter((known) => !origins.has(known));
    for (const problem of has.filter((one) => !had.some((old) => isSame(old, one)))) {
      // A problem that one name loses and another gains in the same statement belongs to a renamed table.
      const index = gone.findIndex((old) => isSameKind(old, problem));
      const [renamed] = index === -1 ? [] : gone.splice(index, 1);
      const origin = renamed && [...origins].find((known) => isSame(known, renamed));
      if (origin) origins.delete(origin);
      if (origin || !renamed) open.push({ ...problem, step: origin?.step ?? step, remains: true });
    }
    fixed.push(...[...origins].map((known) => ({ ...known, remains: false })));
  }
  return [...fixed, ...open];
}

function isSame(a: Problem, b: Problem): boolean {
  return a.table === b.table && isSameKind(a, b);
}

function isSameKind(a: Problem, b: Problem): boolean {
  return a.rule === b.rule && (a.rule === 'no-primary-key' || a.engine === b.engine);
}
