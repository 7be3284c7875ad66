/**
 * Prevents a migration run from leaving an unsafe table on a database with several servers. Only the schema after the
 * last pending statement counts, so a history may create such a table and fix it later. Applied files are never
 * checked.
 */

import type { SeveralServers } from '@holdfast/mariadb/options';
import { describeProblem } from '@holdfast/mariadb/tables';
import { predictPlan, pendingSteps, type PlanPredictionRequest } from '../run/inspect.ts';
import { MigrationRefused } from '../migration-failure.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { PlannedFile } from '../plan.ts';
import type { Prediction } from '../shadow/prediction.ts';
import { asInnodb } from './as-innodb.ts';
import { newProblems, type ChangingStep, type NewProblem } from './new-problems.ts';

export interface GuardedPlan {
  /** The plan to run instead of the request's. */
  readonly planned: readonly PlannedFile[];
  readonly prediction: Prediction;
  /** Messages for the user. */
  readonly notes: readonly string[];
}

/**
 * Like `predictPlan`.
 * @throws MigrationRefused, before anything has run, for each table that the topology does not allow
 */
export async function predictGuarded(
  request: PlanPredictionRequest,
  topology: SeveralServers | undefined,
): Promise<GuardedPlan> {
  const { planned, set } = request;
  const prediction = await predictPlan(request);
  if (topology === undefined || prediction.kind === 'unknown') return { planned, prediction, notes: [] };
  const steps: ChangingStep[] = [];
  for (const [index, step] of pendingSteps(planned).entries())
    steps.push({ step, changes: (await prediction.steps.at(index))?.changes ?? [] });
  const problems = newProblems(steps, topology);
  const remaining = problems.filter(({ remains }) => remains);
  const refused = remaining.filter((problem) => problem.isRefused && !isAllowed(problem));
  if (refused.length > 0) {
    await prediction.steps.finish();
    throw new MigrationRefused(refused.map((problem) => `${placeOf(problem)}: ${describeProblem(problem)}`));
  }
  const notes = remaining
    .filter(({ rule }) => rule !== 'unsafe-engine')
    .map((problem) => `${placeOf(problem)}: warning: ${describeProblem(problem)}`);
  // The servers enforce InnoDB. They would refuse the statement, or leave another table than the shadow has predicted.
  const early = problems.filter(({ rule }) => rule === 'unsafe-engine');
  const temporary = steps.map(({ step }) => step.statement).filter(namesTemporaryEngine);
  if (early.length + temporary.length === 0) return { planned, prediction, notes };
  await prediction.steps.finish();
  const rewrite = rewriting(new Set([...early.map(({ step }) => step.statement), ...temporary]));
  const rewritten = planned.map((one) => ({ ...one, file: rewrite(one.file) }));
  const byVersion = new Map(rewritten.map(({ file }) => [file.version, file]));
  const files = set.files.map((file) => byVersion.get(file.version) ?? file);
  return {
    planned: rewritten,
    prediction: await predictPlan({ ...request, set: { ...set, files }, planned: rewritten }),
    notes: [...notes, ...early.map(earlyNote)],
  };
}

/** The shadow's schema does not show a temporary table, which a routine may create too. */
function namesTemporaryEngine(statement: Statement): boolean {
  return /\bTEMPORARY\s+TABLE\b/i.test(statement.sql) && asInnodb(statement).sql !== statement.sql;
}

function rewriting(statements: ReadonlySet<Statement>): (file: MigrationFile) => MigrationFile {
  return (file) => ({
    ...file,
    statements: file.statements.map((one) => (statements.has(one) ? asInnodb(one) : one)),
  });
}

function isAllowed({ step, rule }: NewProblem): boolean {
  return step.statement.allowances.some((allowance) => allowance.rule === rule);
}

function placeOf({ step: { file, statement } }: NewProblem): string {
  return `${file.file}:${statement.line}`;
}

function earlyNote(problem: NewProblem): string {
  const { table, engine } = problem;
  return `${placeOf(problem)}: ${table} gets InnoDB instead of ${engine}, because several servers replicate no other engine safely`;
}
