/** Adapts a load scenario for drills. */
import type { Scenario } from '../load/scenario/scenario.ts';
import { USERS } from './one-drill.ts';

/** Completes the refusal to run on an installation without `testing: true`. */
export const DRILL_WARNING = 'a drill crashes parts of it under load';

/** The default number of requests per second. It is high enough that even a brief outage hits some. */
const RATE = 100;

/** Without a rate, a scenario whose users are faster than the default keeps its pace. */
export function forDrills(scenario: Scenario, rate: number | undefined): Scenario {
  const { count, think, ...users } = scenario.users;
  const paced = (1_000 * USERS) / (rate ?? RATE);
  return {
    ...scenario,
    users: {
      ...users,
      count: Math.max(count, USERS),
      think: rate === undefined ? Math.min(think, paced) : paced,
    },
  };
}
