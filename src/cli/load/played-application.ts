/** A running application with what its users do. */
import type { App } from '../../app/model.ts';
import { answeredScenario } from '../../load/answered-steps.ts';
import { defaultScenario } from '../../load/scenario/default-scenario.ts';
import { findScenario, type ScenarioChoice } from '../../load/scenario/find-scenario.ts';
import type { Scenario } from '../../load/scenario/scenario.ts';
import { print } from '../output.ts';
import { testedApplication, type TestedApplication } from './tested-application.ts';
import type { CommonOptions, VerbContext } from '../verb.ts';

export interface ScenarioOptions extends CommonOptions, ScenarioChoice {
  /** So many there are, whatever the scenario says. */
  readonly users?: number;
}

export interface PlayedApplication {
  readonly tested: TestedApplication;
  readonly scenario: Scenario;
}

/** @throws UserError when it does not run, is not ready, or nothing is known that its users could do */
export async function playedApplication(
  { app, folder }: { readonly app: App; readonly folder: string },
  options: ScenarioOptions,
  context: VerbContext,
): Promise<PlayedApplication> {
  const found = await findScenario(options, { folder, cwd: context.cwd });
  const tested = await testedApplication(app, folder, { options, context });
  const scenario = found ?? (await answeredScenario(defaultScenario(app), tested.url));
  print(context, `the load is that of ${scenario.source}`, 'stderr');
  return { tested, scenario: withCount(scenario, options) };
}

export function withCount(scenario: Scenario, { users: count }: ScenarioOptions): Scenario {
  return count === undefined ? scenario : { ...scenario, users: { ...scenario.users, count } };
}
