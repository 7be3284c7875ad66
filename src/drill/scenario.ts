/** Adapts a load scenario for drills. */
import type { Scenario } from '../load/scenario/scenario.ts';
import { USERS } from './one-drill.ts';

/** Completes the refusal to run on an installation without `testing: true`. */
export const DRILL_WARNING = 'a drill crashes parts of it under load';

/** The think time is short so that even a brief outage hits some requests, in ms. */
const THINK = 400;

export function forDrills(scenario: Scenario): Scenario {
  const { count, think, ...users } = scenario.users;
  return {
    ...scenario,
    users: { ...users, count: Math.max(count, USERS), think: Math.min(think, THINK) },
  };
}
