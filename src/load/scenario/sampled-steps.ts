/** Samples many steps down to a few, so that each kind of request keeps its share. Pure and deterministic. */
import type { Step } from './scenario.ts';

/**
 * Returns the steps, most frequent first. A step with a share of at least 1 in `most` keeps its weight, and rarer ones
 * are sampled.
 */
export function sampledSteps(steps: readonly Step[], most: number): Step[] {
  const least = steps.length <= most ? 0 : weightOf(steps) / most;
  const frequent = steps.filter(({ weight }) => weight >= least);
  const rare = steps.filter(({ weight }) => weight < least);
  return [...frequent, ...sample(rare, most - frequent.length)].toSorted((a, b) => b.weight - a.weight);
}

/**
 * Uses systematic sampling at even intervals through the weights. Sorting by name puts similar pages next to each
 * other.
 */
function sample(steps: readonly Step[], count: number): Step[] {
  const distance = weightOf(steps) / count;
  const pointsUpTo = (weight: number): number => Math.round(weight / distance);
  let passed = 0;
  return steps.toSorted(byName).flatMap((step) => {
    const points = pointsUpTo(passed + step.weight) - pointsUpTo(passed);
    passed += step.weight;
    return points === 0 ? [] : [{ ...step, weight: points * distance }];
  });
}

function byName(one: Step, other: Step): number {
  return Number(one.name > other.name) - Number(one.name < other.name);
}

function weightOf(steps: readonly Step[]): number {
  return steps.reduce((sum, { weight }) => sum + weight, 0);
}
