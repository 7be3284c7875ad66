/**
 * Runs the migration statements one by one on the shadow, and replays the running version's statements after each. Any
 * change in their behavior is a finding on that migration statement.
 */

import { restoreSession, type SqlSessionSettings } from '../connection/connect.ts';
import { readSchema } from '../schema/fingerprint.ts';
import type { MigrationFile } from '../files/migration-set.ts';
import type { MigrationStep } from '../shadow/dry-run.ts';
import { chooseWholeTable } from '../shadow/whole-table.ts';
import { newProblems, type ChangingStep } from '../tables/new-problems.ts';
import type { ReplayBaseline } from './replay/baseline.ts';
import { BrokenObjects } from './broken-objects.ts';
import { findingOf, type LintFinding } from './finding.ts';
import type { LintContext } from './lint-context.ts';
import { runStep, type SchemaAndSizes } from './run-step.ts';
import { RunningVersion } from './replay/running-version.ts';

export interface LintedSteps {
  readonly findings: readonly LintFinding[];
  /** The statement that failed and stopped the lint. */
  readonly failure?: { readonly step: MigrationStep; readonly code: number; readonly message: string };
}

/** Returns the findings for `steps`, in order. It stops at a failing statement, unless the file allows the failure. */
export async function lintSteps(
  context: LintContext,
  steps: readonly MigrationStep[],
  baseline: ReplayBaseline,
): Promise<LintedSteps> {
  const findings: LintFinding[] = [];
  const changing: ChangingStep[] = [];
  let failure: LintedSteps['failure'];
  let file: MigrationFile | undefined;
  let known: SchemaAndSizes = {
    schema: await readSchema(context.application, context.database),
    sizes: context.sizes,
  };
  const running = new RunningVersion(
    { ...context, isStrict: isStrict(context.session) },
    baseline,
    known.schema,
  );
  const objects = await BrokenObjects.begin(context, known.schema);
  for (const step of steps) {
    context.signal.throwIfAborted();
    if (step.file !== file) {
      await beginFile(context, step);
      if (context.isAnyApplied === true) running.replace(known.schema);
    }
    file = step.file;
    const done = await runStep(context, step, known);
    findings.push(...done.found.map((found) => findingOf(step, found)));
    if (done.error && !isAllowed(step)) {
      failure = { step, ...done.error };
      break;
    }
    if (done.error) continue;
    known = done;
    changing.push({ step, changes: done.changed });
    if (done.changed.length > 0) await objects.after(step, done.schema);
    findings.push(...(await running.after(step, done)));
  }
  const all = [
    ...findings,
    ...objects.findings(),
    ...running.findings(known.schema),
    ...unsafeTables(context, changing),
  ];
  return {
    findings: all.toSorted((a, b) => order(steps, a) - order(steps, b)),
    ...(failure ? { failure } : {}),
  };
}

/** Reports each table that is left unsafe, at the statement that made it so. Contract migrations are not exempt. */
function unsafeTables({ topology }: LintContext, steps: readonly ChangingStep[]): LintFinding[] {
  if (topology === undefined) return [];
  return newProblems(steps, topology)
    .filter(({ remains }) => remains)
    .map(({ step, rule, isRefused, message, fix }) =>
      findingOf(step, { rule, severity: isRefused ? 'error' : 'warning', message, rewrite: fix }),
    );
}

/** Returns whether the statement is allowed to fail on the shadow. */
function isAllowed({ statement }: MigrationStep): boolean {
  return statement.allowances.some(({ rule }) => rule === 'fails');
}

function isStrict({ sql_mode: mode }: SqlSessionSettings): boolean {
  return /\bSTRICT_/.test(String(mode));
}

function order(steps: readonly MigrationStep[], { file, line }: LintFinding): number {
  return steps.findIndex((step) => step.file.file === file && step.statement.line === line);
}

/** Each file starts with the settings of a new connection. */
async function beginFile({ migrator, session }: LintContext, { file }: MigrationStep): Promise<void> {
  await restoreSession(migrator, session);
  if (file.backfill) await chooseWholeTable(migrator, file.backfill);
}
