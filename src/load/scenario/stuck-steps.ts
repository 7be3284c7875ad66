/** Finds steps that no user could ever take, because they depend on values that only they or each other keep. Pure. */
import type { ValidationFinding } from '../../app/validation/finding.ts';
import { placeholdersOf, type Scenario, type UserRequest } from './scenario.ts';
import { GIVEN_NAMES, type Placeholder } from './template.ts';

export function stuckSteps({ users, start, steps }: Scenario): ValidationFinding[] {
  const kept = ({ keep }: UserRequest): string[] => Object.keys(keep);
  const given = [...GIVEN_NAMES, ...Object.keys(users.data), ...Object.keys(users.choices)];
  const known = new Set([...given, ...start.flatMap(kept)]);
  const lacking = (step: UserRequest): Placeholder | undefined =>
    placeholdersOf(step).find(({ name }) => !known.has(name));
  for (let before = 0; before < known.size;) {
    before = known.size;
    for (const name of steps.filter((step) => lacking(step) === undefined).flatMap(kept)) known.add(name);
  }
  return steps.flatMap((step, at): ValidationFinding[] => {
    const name = lacking(step)?.name;
    if (name === undefined) return [];
    const expected = `a request in start, or a step that can be taken without it, that keeps "${name}"`;
    const message = `no user can ever take this step; expected ${expected}`;
    return [{ path: ['steps', String(at)], part: 'value', message, expected }];
  });
}
