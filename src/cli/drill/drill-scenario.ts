/** What users do during a drill. */
import type { Scenario } from '../../load/scenario/scenario.ts';
import { USERS } from './one-drill.ts';

/** What drills do, for people. */
export const HARM = 'a drill lets parts of it die while it is used';

/** Pause of a user between two requests, so that a short outage is seen; ms. */
const THINK = 400;

export function forDrills(scenario: Scenario): Scenario {
  const { count, think, ...users } = scenario.users;
  return {
    ...scenario,
    users: { ...users, count: Math.max(count, USERS), think: Math.min(think, THINK) },
  };
}
