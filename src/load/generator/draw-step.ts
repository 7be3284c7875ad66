/** Picks a virtual user's next step. Pure. */
import type { Step } from '../scenario/scenario.ts';

/**
 * Draws by weight among the steps that the user can take. If there is none, it draws among all, so that the failure is
 * reported.
 */
export function drawStep(
  steps: readonly Step[],
  canTake: (step: Step) => boolean,
  random: () => number,
): Step {
  // The first draw usually works, which saves checking every step. The odds are the same as with a single filtered
  // draw.
  const first = byWeight(steps, random());
  if (canTake(first)) return first;
  const possible = steps.filter(canTake);
  return possible.length === 0 ? first : byWeight(possible, random());
}

function byWeight(steps: readonly Step[], chance: number): Step {
  let left = chance * steps.reduce((sum, { weight }) => sum + weight, 0);
  return (steps.find(({ weight }) => (left -= weight) < 0) ?? steps.at(-1)) as Step;
}
