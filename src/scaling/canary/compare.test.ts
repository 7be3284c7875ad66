/** Simulated releases at 200 requests a second, with failovers, bursts and warm-ups among them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inSoak } from '../../../test/support/soak.ts';
import { LATENCY_BOUNDS } from '../../base/latency-buckets.ts';
import { seededRandom } from '../../base/seeded-random.ts';
import { combined, compareVersions, SAMPLE_MS, type TrafficSample, type VersionTraffic } from './compare.ts';

const RELEASES = inSoak(1_000, 60);
const SEEDS = Array.from({ length: RELEASES }, (_, at) => at + 1);

interface Flaw {
  readonly errors?: number;
  readonly slowdown?: number;
  readonly isCalm?: boolean;
}

/** Returns two minutes of one step. After a failover, each version takes up to 6 s of its own to reconnect. */
function step(
  seed: number,
  share: number,
  { errors = 0, slowdown = 1, isCalm = false }: Flaw,
): TrafficSample[] {
  const random = seededRandom(seed * 100 + share);
  const [usual, median] = [random() < 0.5 ? 0 : 0.005 * random(), 20 + 100 * random()];
  const incident = (longest: number) => ({
    from: isCalm ? Infinity : 240 * random(),
    length: 2 + longest * random(),
  });
  const [failover, burst, writes] = [incident(20), incident(30), 0.1 + 0.9 * random()];
  const lag = { stable: 6 * random(), canary: 6 * random() };
  const traffic = (version: 'stable' | 'canary', second: number): VersionTraffic => {
    const during = ({ from, length }: typeof burst, more = 0): boolean =>
      second >= from && second < from + length + more;
    const own =
      version === 'canary'
        ? { share, errors, slowdown: slowdown * (second < 6 ? 5 : 1) }
        : { share: 100 - share, errors: 0, slowdown: 1 };
    const [load, overload] = during(burst) ? [4, 0.03] : [1, 0];
    const rate = usual + own.errors + overload + (during(failover, lag[version]) ? writes : 0);
    const seen = {
      requests: Math.round(4 * own.share * load * (0.5 + random())),
      errors: 0,
      latency: LATENCY_BOUNDS.map(() => 0),
    };
    for (let left = seen.requests; left > 0; left -= 1) {
      const ms = median * load * own.slowdown * Math.exp(random() + random() + random() - 1.5);
      const bucket = LATENCY_BOUNDS.findIndex((bound) => ms < bound);
      seen.latency[bucket] = (seen.latency[bucket] ?? 0) + 1;
      seen.errors += Number(random() < rate);
    }
    return seen;
  };
  return Array.from({ length: 60 }, (_, at) => ({
    stable: traffic('stable', 2 * at),
    canary: traffic('canary', 2 * at),
  }));
}

const isWorse = (samples: TrafficSample[]): boolean => compareVersions(samples).worse !== undefined;

/** Judges after every sample, as the controller does. */
function secondsUntilAbort(samples: TrafficSample[], judge = isWorse): number {
  const at = samples.findIndex((_, index) => judge(samples.slice(0, index + 1)));
  return at === -1 ? Infinity : ((at + 1) * SAMPLE_MS) / 1_000;
}

test('at most one in 1,000 good releases is rolled back, where a plain threshold rolls back many', (t) => {
  const rolledBack = (judge: typeof isWorse): number[] =>
    SEEDS.filter((seed) =>
      [10, 50].some((share) => secondsUntilAbort(step(seed, share, {}), judge) < Infinity),
    );
  const plain = rolledBack((samples) => {
    const { stable, canary } = combined(samples);
    return canary.requests >= 100 && canary.errors / canary.requests > stable.errors / stable.requests + 0.01;
  });
  const seeds = rolledBack(isWorse);
  t.diagnostic(`${seeds.length} of ${RELEASES}, and ${plain.length} with a threshold`);
  assert.ok(seeds.length <= RELEASES / 1_000, `seeds ${seeds.join()}`);
  assert.ok(plain.length > RELEASES / 20);
});

for (const [name, flaw] of Object.entries({
  'fails 5 % of its requests': { errors: 0.05 },
  'is five times slower': { slowdown: 5 },
}))
  test(`a version that ${name} is rolled back within a minute`, (t) => {
    const times = SEEDS.map((seed) => secondsUntilAbort(step(seed, 10, { ...flaw, isCalm: true }))).toSorted(
      (a, b) => a - b,
    );
    t.diagnostic(`median ${times[RELEASES / 2]} s, longest ${times.at(-1)} s`);
    assert.deepEqual(
      times.filter((seconds) => seconds > 60),
      [],
    );
  });

test('a short step does not end while the new version looks worse', () => {
  const { worse, isInDoubt } = compareVersions(step(1, 10, { errors: 1, isCalm: true }).slice(0, 2));
  assert.deepEqual([worse, isInDoubt], [undefined, true]);
  assert.equal(compareVersions(step(1, 10, { isCalm: true })).isInDoubt, false);
});
