/** Measures the latency of session writes while a service with handoff is scaled up, scaled down and restarted. */
import { fixture } from '@holdfast/testing/programs';
import type { Bench } from './bench.ts';
import { HandoffScene, RATE, type TimedChange } from './handoff-scene.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import type { Outcome } from './steady-load.ts';

const USERS = [5_000, 50_000];
const ROUNDS = 3;
const GOAL_RATIO = 2;
const CHANGES = [
  { name: 'scale-up', command: ['scale', 'notes=4'], instances: 4 },
  { name: 'scale-down', command: ['scale', 'notes=2'], instances: 2 },
  { name: 'restart', command: ['restart', 'notes'], instances: 2 },
];

export const handoff: Bench = {
  title: `the p99 of ${RATE} session writes a second while sessions move`,
  async run(progress) {
    const found: Measurement[] = [];
    for (const users of USERS) {
      progress(`${users} users log in`);
      await using scene = await HandoffScene.start({
        users,
        service: fixture('sessions/test/fixtures/notes'),
      });
      const timed = CHANGES.map((change) => ({ ...change, rounds: new Array<TimedChange>() }));
      for (let round = 1; round <= ROUNDS; round += 1) {
        progress(`round ${round} of ${ROUNDS}`);
        for (const { command, instances, rounds } of timed)
          rounds.push(await scene.change(command, instances));
      }
      found.push(...timed.map(({ name, rounds }) => measurementOf(`handoff.${users}.${name}`, rounds)));
    }
    return found;
  },
};

function measurementOf(name: string, rounds: readonly TimedChange[]): Measurement {
  const p99s = rounds.map(({ during }) => percentile(during, 0.99));
  const peer = median(rounds.map(({ before }) => percentile(before, 0.99)));
  const all = rounds.flatMap(({ during }) => during);
  const failed = all.filter(({ status }) => status !== 200).length;
  const about =
    `median p99, ${spread(p99s)}; ${format(median(rounds.map(({ seconds }) => seconds)))} s and ` +
    `${median(rounds.map(({ tables }) => tables))} tables; longest ${format(percentile(all, 1))} ms; ` +
    `${failed} of ${all.length} failed; peer: the p99 just before`;
  return { name, value: median(p99s), unit: 'ms', peer, goal: GOAL_RATIO * peer, about };
}

/** A request counts from when it was due. */
function percentile(outcomes: readonly Outcome[], fraction: number): number {
  const sorted = outcomes.map(({ due, done }) => done - due).toSorted((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * fraction) - 1] ?? NaN;
}
