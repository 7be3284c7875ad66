/** Checks a running instance, in any language, against the rules of docs/internals/session-handoff-protocol.md. */
import { OperationError, UserError } from '@holdfast/base';
import { firstRules, tableRules } from './interface-rules.ts';
import { CheckPeer } from './check-peer.ts';
import { requestRules } from './request-rules.ts';
import type { ProtocolRule } from './rule.ts';
import { sessionRules } from './session-rules.ts';
import { ask, readState, RuleBroken, CheckHarness, type CheckedInstance } from './harness.ts';

export interface RuleVerdict extends Pick<ProtocolRule, 'id' | 'rule' | 'section'> {
  /** `skipped` means that the rule needs user requests, and none was given. */
  readonly result: 'kept' | 'broken' | 'skipped';
  /** What was observed instead. */
  readonly found?: string;
}

const RULES = [...firstRules, ...tableRules, ...sessionRules, ...requestRules];

/**
 * Yields a verdict for each rule. The instance must not have a table yet, and is unusable afterwards.
 * @param host the address at which the instance can reach this process
 * @throws OperationError if the instance does not respond, or UserError if it is in use
 */
export async function* checkInstance(
  checked: CheckedInstance,
  host: string,
  signal: AbortSignal,
): AsyncGenerator<RuleVerdict> {
  const state = readState(
    await ask(checked, 'GET', '/state').catch((cause: unknown) => {
      throw new OperationError(`no instance responds at ${checked.url}`, { cause });
    }),
  );
  if (state.epoch > 0)
    throw new UserError(
      `the instance at ${checked.url} already has a table, so it is in use: start a separate one for the check, without a controller`,
    );
  await using other = await CheckPeer.start(host, checked.token);
  const stage = new CheckHarness(checked, other, state);
  for (const rule of RULES) {
    if (signal.aborted) return;
    yield await verdictOf(rule, stage);
  }
}

async function verdictOf(
  { id, rule, section, needsUsers, check }: ProtocolRule,
  stage: CheckHarness,
): Promise<RuleVerdict> {
  const about = { id, rule, section };
  if (needsUsers === true && stage.checked.users === undefined) return { ...about, result: 'skipped' };
  const known = stage.other.problems.length;
  try {
    await check(stage);
    const problems = stage.other.problems.slice(known);
    return problems.length === 0
      ? { ...about, result: 'kept' }
      : { ...about, result: 'broken', found: `it sent a malformed request: ${problems.join('; ')}` };
  } catch (error) {
    if (error instanceof RuleBroken) return { ...about, result: 'broken', found: error.message };
    // `fetch` reports a network failure as a TypeError.
    const isOfExchange =
      error instanceof TypeError || (error instanceof Error && error.name === 'TimeoutError');
    if (!isOfExchange) throw error;
    return { ...about, result: 'broken', found: `no response: ${error.message}` };
  }
}
