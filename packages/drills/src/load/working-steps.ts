/** Tries each step of a guessed scenario once before any load, to find those that work. */
import { UserError } from '@holdfast/base';
import { chosen } from './scenario/default-scenario.ts';
import type { Scenario, Step } from './scenario/scenario.ts';
import type { LoadPart } from './messages.ts';
import { UserGroup } from './generator/user-group.ts';

export interface AnsweredSteps {
  readonly answered: readonly Step[];
  /** The problems of the other steps. */
  readonly others: readonly string[];
}

export async function answeredSteps(about: Omit<LoadPart, 'part' | 'parts'>): Promise<AnsweredSteps> {
  const { steps } = about.scenario;
  const answered: Step[] = [];
  const others: string[] = [];
  for (const step of steps) {
    const group = new UserGroup({
      ...about,
      scenario: { ...about.scenario, steps: [step] },
      part: 0,
      parts: 1,
    });
    try {
      await group.start(1);
      const problem = await group.act(1);
      if (problem === undefined) answered.push(step);
      else others.push(problem.what);
    } finally {
      group.close();
    }
  }
  return { answered, others };
}

/**
 * Reduces a guessed scenario to the steps that work.
 * @throws UserError when none does
 */
export async function answeredScenario(scenario: Scenario, url: string): Promise<Scenario> {
  const { answered, others } = await answeredSteps({ scenario, url, seed: Date.now() });
  if (answered.length > 0) return { ...chosen(answered), users: scenario.users };
  throw new UserError(
    `no route answers a plain GET (${others.join('; ')}), so write what users do into capacity.yaml; see docs/guides/capacity-tests.md`,
  );
}
