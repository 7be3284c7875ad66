import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { test } from 'node:test';
import {
  anyScenario,
  simulateRelease,
  type Outcome,
  type Scenario,
} from '../../../test/simulated-release.ts';
import { inSoak } from '@holdfast/testing/soak';
import { compareVersions, SAMPLE_MS, type Comparison } from './compare.ts';
import { NO_TRAFFIC, type VersionTraffic } from './traffic.ts';

const FIRST_SEED = Number(process.env['HOLDFAST_SEED'] ?? randomInt(2 ** 30));
const seeds = (count: number): number[] => Array.from({ length: count }, (_, at) => FIRST_SEED + at);
const HOLD = inSoak(120_000, 30_000);
const PROMISED_RATE = 1 / 1_000;

/** Returns the count that a Poisson process with this mean exceeds in fewer than one of a million runs. */
function mostByChance(mean: number): number {
  let count = 0;
  let chance = Math.exp(-mean);
  for (let tail = 1 - chance; tail > 1e-6; tail -= chance) {
    count += 1;
    chance *= mean / count;
  }
  return count;
}

test('good releases are rolled back at a rate of at most one in 1,000, where a plain threshold rolls back many', (t) => {
  const releases = inSoak(10_000, 1_000);
  const failed: string[] = [];
  let failedByThreshold = 0;
  for (const seed of seeds(releases)) {
    const { canary, failsThreshold } = simulateRelease(seed, anyScenario(seed, HOLD));
    if (canary.phase !== 'promoted') failed.push(`seed ${seed}: ${canary.reason}`);
    if (failsThreshold) failedByThreshold += 1;
  }
  t.diagnostic(
    `${failed.length} of ${releases} did not get all users, and ${failedByThreshold} with a threshold`,
  );
  const limit = mostByChance(PROMISED_RATE * releases);
  assert.ok(failed.length <= limit, failed.join('\n'));
  assert.ok(failedByThreshold > 4 * limit, 'the limit must catch the plain threshold');
});

const BUSY = { perSecond: 40, users: 200, anonymous: 0.3, hold: HOLD, hasIncidents: false };
const always = (outcome: Outcome) => (): Outcome => outcome;
const some =
  (part: number, outcome: Outcome): NonNullable<Scenario['flaw']> =>
  ({ chance }) =>
    chance < part ? outcome : undefined;
const atLast =
  (outcome: Outcome): NonNullable<Scenario['flaw']> =>
  ({ share }) =>
    share === 100 ? outcome : undefined;

// The routers count gRPC's failures as errors, which packages/router/test/canary.test.ts shows.
for (const [name, scenario] of Object.entries<Partial<Scenario>>({
  'fails 5 % of its requests': { perSecond: 200, users: 2_000, flaw: some(0.05, 'error') },
  'fails a third of its gRPC calls': { anonymous: 1, flaw: some(0.33, 'error') },
  'fails only clients without cookies': { flaw: ({ isAnonymous }) => (isAnonymous ? 'error' : undefined) },
  'fails its only three requests': { perSecond: 0.5, flaw: always('error'), victims: 3, hold: 600_000 },
  'answers nothing': { flaw: always('hang') },
  'leaves a third of its requests unanswered': { flaw: some(0.33, 'hang') },
  'stalls after its headers': { flaw: always('stall') },
  'loses its clients before it responds': { flaw: always('abandoned') },
  'is slow': { flaw: always('slow') },
  'responds to browsers with 404': { anonymous: 0, flaw: always('rejected') },
  'responds to clients without cookies with 404': { anonymous: 1, flaw: always('rejected') },
  'redirects everybody': { flaw: always('redirected') },
  'fails only with all users': { flaw: atLast('error') },
  'hangs only with all users': { flaw: atLast('hang') },
  'responds with 404 only with all users': { anonymous: 1, flaw: atLast('rejected') },
}))
  test(`a version that ${name} is rolled back within a minute`, (t) => {
    const times = seeds(inSoak(100, 10))
      .map((seed) => {
        const { canary, endedAt, flawAt } = simulateRelease(seed, { ...BUSY, ...scenario });
        return canary.hasFailed ? endedAt - flawAt : Infinity;
      })
      .toSorted((a, b) => a - b);
    t.diagnostic(`median ${times[times.length / 2]} s, longest ${times.at(-1)} s`);
    assert.deepEqual(
      times.filter((seconds) => seconds > 60),
      [],
      `HOLDFAST_SEED=${FIRST_SEED}`,
    );
  });

test('an application without any traffic gets its release, and no step is said to have passed', () => {
  const { canary } = simulateRelease(1, { ...BUSY, perSecond: 0 });
  assert.deepEqual(
    [canary.phase, canary.verdicts?.map(({ outcome }) => outcome)],
    ['promoted', ['unjudged', 'unjudged', 'unjudged']],
  );
});

/** Compares samples in which the old version has ten good requests each, after `silence` ms more. */
function compared(
  traffic: readonly Partial<VersionTraffic>[],
  silence = 0,
  old: Partial<VersionTraffic> = {},
): Comparison {
  const samples = traffic.map((canary, at) => ({
    at: (at + 1) * SAMPLE_MS,
    stable: { ...NO_TRAFFIC, requests: 10, served: [10], ...old },
    canary: { ...NO_TRAFFIC, ...canary },
  }));
  return compareVersions(samples, samples.length * SAMPLE_MS + silence, { share: 50 });
}

const finding = ({ worse, suspicion }: Comparison): string =>
  worse ? 'worse' : suspicion ? 'suspicion' : 'fine';

test('a version that did worse on a few requests stays in doubt, but one stray error is forgiven', () => {
  for (const [errors, requests, expected] of [
    [1, 1, 'suspicion'],
    [2, 6, 'suspicion'],
    [6, 60, 'suspicion'],
    [1, 10, 'suspicion'],
    [1, 25, 'fine'],
  ] as const)
    assert.equal(finding(compared([{ requests, errors }], 600_000)), expected, `${errors} of ${requests}`);
  assert.equal(finding(compared([{ requests: 3, rejected: [3] }], 600_000)), 'suspicion');
});

test('a request that hangs is a failure, unless it is answered after all or the old version has long polls too', () => {
  const waiting = { requests: 5, unanswered: 5 };
  assert.equal(finding(compared([waiting], 60_000)), 'worse');
  assert.equal(finding(compared([waiting, { unanswered: -5 }], 60_000)), 'fine');
  assert.equal(finding(compared([waiting], 60_000, { unanswered: 10 })), 'fine');
  assert.equal(finding(compared([{ requests: 5, errors: 2 }], 60_000, { unanswered: 10 })), 'suspicion');
});

test('a version that stops answering is rolled back, although its waiting clients send nothing more', () => {
  const good = Array.from({ length: 20 }, () => ({ requests: 50 }));
  assert.equal(finding(compared([...good, { requests: 30, unanswered: 20 }], 60_000)), 'worse');
});
