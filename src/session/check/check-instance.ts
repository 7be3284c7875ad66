/** Checks a running instance, in any language, against the rules of docs/session-handoff.md. */
import { OperationError, UserError } from '../../base/errors.ts';
import { firstRules, tableRules } from './interface-rules.ts';
import { OtherInstance } from './other-instance.ts';
import { requestRules } from './request-rules.ts';
import type { Rule } from './rule.ts';
import { sessionRules } from './session-rules.ts';
import { ask, readState, RuleBroken, Stage, type CheckedInstance } from './stage.ts';

export interface Verdict extends Pick<Rule, 'id' | 'rule' | 'section'> {
  /** `skipped`: it needs requests of users. */
  readonly result: 'kept' | 'broken' | 'skipped';
  /** What was found instead. */
  readonly found?: string;
}

const RULES = [...firstRules, ...tableRules, ...sessionRules, ...requestRules];

/**
 * The verdicts, each as it is found. The instance has to be one that knows no table, and no use afterwards.
 * @param host where it can reach this process
 * @throws OperationError when it does not answer, UserError when it is in use
 */
export async function* checkInstance(
  checked: CheckedInstance,
  host: string,
  signal: AbortSignal,
): AsyncGenerator<Verdict> {
  const state = readState(
    await ask(checked, 'GET', '/state').catch((cause: unknown) => {
      throw new OperationError(`no instance answers at ${checked.url}`, { cause });
    }),
  );
  if (state.epoch > 0)
    throw new UserError(
      `the instance at ${checked.url} knows a table, so it is in use: start one for the check alone, without a controller`,
    );
  await using other = await OtherInstance.start(host, checked.token);
  const stage = new Stage(checked, other, state);
  for (const rule of RULES) {
    if (signal.aborted) return;
    yield await verdictOf(rule, stage);
  }
}

async function verdictOf({ id, rule, section, needsUsers, check }: Rule, stage: Stage): Promise<Verdict> {
  const about = { id, rule, section };
  if (needsUsers === true && stage.checked.users === undefined) return { ...about, result: 'skipped' };
  const known = stage.other.problems.length;
  try {
    await check(stage);
    const problems = stage.other.problems.slice(known);
    return problems.length === 0
      ? { ...about, result: 'kept' }
      : { ...about, result: 'broken', found: `it sends what is malformed: ${problems.join('; ')}` };
  } catch (error) {
    if (error instanceof RuleBroken) return { ...about, result: 'broken', found: error.message };
    // No answer, or none in time.
    const isOfExchange =
      error instanceof TypeError || (error instanceof Error && error.name === 'TimeoutError');
    if (!isOfExchange) throw error;
    return { ...about, result: 'broken', found: `no answer: ${error.message}` };
  }
}
