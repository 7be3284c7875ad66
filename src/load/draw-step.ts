/** Which step a user takes next. Pure. */
import type { Step } from './scenario/scenario.ts';

/** By weight, among those that she can take; among all if there is none, so that she fails and it is told. */
export function drawStep(
  steps: readonly Step[],
  canTake: (step: Step) => boolean,
  random: () => number,
): Step {
  // Mostly she can, and the others need not be looked at. The odds are the same as with one draw.
  const first = byWeight(steps, random());
  if (canTake(first)) return first;
  const possible = steps.filter(canTake);
  return possible.length === 0 ? first : byWeight(possible, random());
}

function byWeight(steps: readonly Step[], chance: number): Step {
  let left = chance * steps.reduce((sum, { weight }) => sum + weight, 0);
  return (steps.find(({ weight }) => (left -= weight) < 0) ?? steps.at(-1)) as Step;
}
