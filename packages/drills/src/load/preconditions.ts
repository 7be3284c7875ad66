/** The checks and options that `capacity` and `drill` share on both platforms. */
import { pollUntil, UserError } from '@holdfast/base';
import { describeProblems, targetFlags, type AppClient, type Target } from '@holdfast/client';
import type { AppStatus } from '@holdfast/engine/status';
import type { App } from '@holdfast/spec';
import type { ScenarioChoice } from './scenario/find-scenario.ts';
import type { Scenario } from './scenario/scenario.ts';

export interface LoadTestOptions extends ScenarioChoice {
  /** Overrides the scenario's user count. */
  readonly users?: number;
  /** Also runs on an installation without `testing: true`. */
  readonly yes?: boolean;
}

/** How long to wait for a change that is in progress, in ms. */
const READY_TIMEOUT = 30_000;

/**
 * @param what says what the test does to the application
 * @throws UserError unless the file has `testing: true` or `yes` is set
 */
export function requireForTests({ name, testing }: App, yes: boolean | undefined, what: string): void {
  if (testing || yes === true) return;
  throw new UserError(
    `${name} isn't marked as an installation to test, and ${what}. ` +
      'If it is not in use, write `testing: true` into its file, or add --yes.',
  );
}

/** Waits until the application is ready, because nothing can be measured during a change. @throws UserError */
export async function readyStatus(client: AppClient, target: Target): Promise<AppStatus> {
  let last: AppStatus | undefined;
  const ready = async (): Promise<AppStatus | undefined> => {
    last = await client.status();
    return last?.state === 'ready' ? last : undefined;
  };
  const status = await pollUntil(ready, {
    interval: client.pace,
    timeout: READY_TIMEOUT,
    signal: target.interrupted,
  });
  if (status?.maintenance !== undefined)
    throw new UserError(
      `maintenance is on, so every request would get 503. To end it: holdfast maintenance off${targetFlags(target)}`,
    );
  if (status !== undefined) return status;
  throw new UserError(
    last === undefined ? 'the application is still starting' : describeProblems(last, target),
  );
}

export function withCount(scenario: Scenario, { users: count }: LoadTestOptions): Scenario {
  return count === undefined ? scenario : { ...scenario, users: { ...scenario.users, count } };
}
