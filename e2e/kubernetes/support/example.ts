/** Variations of the example, with members who can log in, and the check of a drain. */
import assert from 'node:assert/strict';
import type { Finding, SessionLoad } from '../../machine/example/session-load.ts';
import { exampleMigrations, type Change, type Files } from './community.ts';
import { membersSql, summary } from './members.ts';
import type { PodHistory } from './pod-history.ts';

/** How long a draining login instance keeps its users, in ms. */
export const DRAIN = 5_000;

/** Two instances of each service, whatever the load is; users of login stay where their sessions are. */
export const twoOfEach: Change = ({ services }) => {
  services.login.stateful.handoff = false;
  services.login.stateful.drain = `${DRAIN / 1000}s`;
  services.community.instances = { min: 2, max: 2 };
};

/** The migrations of the example, and one that makes members who log in at little cost. */
export async function migrationsWithMembers(members?: number): Promise<Files> {
  return { ...(await exampleMigrations()), 'V7__more.sql': membersSql(members) };
}

/** No request failed, and no session was lost before the drain time of its instance was over. */
export function assertDrained({ lost, failed }: SessionLoad, history: PodHistory): void {
  const { left } = history;
  const early = lost.flatMap(({ at, instance }) => {
    const since = at - (left.get(instance) ?? Infinity);
    return since < DRAIN ? [`${instance}: after ${since} ms`] : [];
  });
  assert.deepEqual(early, [], 'no session is lost before the drain time of its instance is over');
  const about = failed.length === 0 ? '' : `${whereItFailed(failed, left)}\n${history.story()}`;
  assert.deepEqual(summary(failed), {}, `no request fails; ${about}`);
}

/** By the instance that had the session: how often, and when by the time at which it was told to leave. */
function whereItFailed(failed: readonly Finding[], left: PodHistory['left']): string {
  const instances = [...Map.groupBy(failed, ({ instance }) => instance)].map(([instance, findings]) => {
    const times = findings.map(({ at }) => at - (left.get(instance) ?? 0));
    const first = Math.min(...findings.map(({ at }) => at));
    const span = `${Math.min(...times)} to ${Math.max(...times)} ms, from ${first} of the clock`;
    return `${instance}: ${findings.length} at ${span} ${left.has(instance) ? 'after it was told to leave' : 'of the clock'}`;
  });
  return instances.join('; ');
}
