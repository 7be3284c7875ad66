import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addCounts, NO_RESPONSES, type ResponseCounts } from '@holdfast/router/plan';
import { parseApp } from '@holdfast/spec/parse';
import { sampleInstance, sampleObservation } from '../../../test/sample-observations.ts';
import type { ReleaseReport } from '../../platform/release-report.ts';
import { ReleaseWatch } from './watch.ts';

const app = parseApp('name: shop\nservices: { web: { run: x } }', 'holdfast.yaml');
const old = { app, templates: { web: 'old' }, structure: '' };
const next = { ...old, templates: { web: 'new' } };

/** The traffic of some intervals of 2 s. */
function traffic(intervals: number, responses: number, more: Partial<ResponseCounts> = {}): ResponseCounts[] {
  return Array.from({ length: intervals }, () => ({ ...NO_RESPONSES, responses, ...more }));
}

type Story = Readonly<Partial<Record<'before' | 'during' | 'after', readonly ResponseCounts[]>>> & {
  readonly wasDown?: true;
};

/** Returns the report that a command would print. */
async function released({ before = [], during = [], after = [], wasDown }: Story): Promise<ReleaseReport> {
  const sums = [NO_RESPONSES];
  const count = (counts: ResponseCounts): number => sums.unshift(addCounts(sums[0] ?? NO_RESPONSES, counts));
  before.forEach(count);
  const totals = async () => {
    const earlier = sums.map((web, at) => ({ ago: 2_000 * at, services: { web } }));
    return [{ meter: 'one', age: Infinity, services: { web: sums[0] ?? NO_RESPONSES }, earlier }];
  };
  const watch = new ReleaseWatch();
  for (const [at, counts] of [NO_RESPONSES, ...during, ...after, ...traffic(6, 0)].entries()) {
    count(counts);
    const isSettled = at >= during.length;
    const versions = { latest: next, active: at === 0 ? old : next, accepted: isSettled ? next : old };
    const instance = sampleInstance('web-1', {
      template: isSettled ? 'new' : 'old',
      state: wasDown && !isSettled ? 'dead' : 'ready',
    });
    const observed = sampleObservation({ now: 2_000 * at, instances: [instance] });
    const probes = { totals, counters: () => assert.fail(), smoke: () => assert.fail() };
    const report = await watch.observe(
      { desired: { ...versions, scale: {} }, observed, tables: {} },
      isSettled,
      () => probes,
    );
    if (report?.state === 'ended') return report;
  }
  return assert.fail('the report does not end');
}

const healthy = traffic(60, 20);

for (const [what, verdict, story] of [
  ['no failure', 'passed', { before: healthy, during: traffic(10, 20) }],
  [
    'one stray failure',
    'passed',
    { before: healthy, during: [...traffic(10, 20), ...traffic(1, 20, { errors: 1 })] },
  ],
  ['a few requests', 'unjudged', { before: healthy, during: traffic(2, 3) }],
  [
    'a short burst of failures',
    'worse',
    { before: healthy, during: traffic(2, 20, { errors: 10 }), after: healthy },
  ],
  [
    'a bad minute before a long drain',
    'worse',
    { before: healthy, during: [...traffic(30, 8, { errors: 3 }), ...traffic(400, 8)] },
  ],
  [
    'failures that begin as it ends',
    'worse',
    { before: healthy, during: traffic(1, 20, { errors: 1 }), after: traffic(5, 20, { errors: 20 }) },
  ],
  ['only failures, and no traffic before', 'worse', { during: traffic(2, 20, { errors: 20 }) }],
  ['only 4xx', 'worse', { before: healthy, during: traffic(10, 20, { rejected: 20 }) }],
  [
    'the maintenance page',
    'passed',
    { before: healthy, during: [...traffic(40, 20, { pages: 20 }), ...traffic(5, 20)] },
  ],
  [
    'as many failures as before',
    'passed',
    { before: traffic(60, 20, { errors: 6 }), during: traffic(10, 20, { errors: 6 }) },
  ],
  [
    'failures that began just before it',
    'passed',
    { before: [...healthy, ...traffic(2, 20, { errors: 20 })], during: traffic(10, 20, { errors: 15 }) },
  ],
  ['a service that was down', 'unjudged', { during: traffic(10, 20, { errors: 20 }), wasDown: true }],
] satisfies [string, string, Story][])
  test(`a release with ${what} gets the verdict ${verdict}`, async () => {
    assert.deepEqual(
      (await released(story)).services.map((one) => one.verdict),
      [verdict],
    );
  });

test('a report has the counts during the release and before it, and no service without traffic', async () => {
  const { services } = await released({ before: healthy, during: traffic(3, 10, { pages: 2 }) });
  assert.partialDeepStrictEqual(services, [
    { during: { responses: 30, pages: 6 }, before: { responses: 1_200 } },
  ]);
  assert.deepEqual((await released({ before: healthy, during: traffic(3, 0) })).services, []);
});
