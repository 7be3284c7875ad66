import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bucketOf, percentileOf, sumOf } from './query-figures.ts';
import { changedQueries, planChange, rankQueries } from './query-ranking.ts';
import { KEPT_MS, MOST_STATEMENTS, QueryStore } from './query-store.ts';

const SPAN = 4_000;

/** Reports ten executions of each statement, by its duration in ms, every four seconds from `from` to `to`. */
function run(
  store: QueryStore,
  version: string,
  [from, to]: [number, number],
  durations: Record<string, number>,
) {
  const key = (durations['lookup'] ?? 0) > 5 ? '' : 'k';
  const examination = {
    plan: [{ table: 't', type: key === '' ? 'ALL' : 'ref', key, rows: 1, extra: '' }],
    rows: key === '' ? 50_000 : 1,
    isEstimated: false,
  };
  const statements = Object.entries(durations).map(([shape, ms]) => {
    return {
      version,
      shape,
      count: 10,
      time: 10 * ms,
      buckets: { [bucketOf(ms)]: 10 },
      ...(shape === 'lookup' && { examination }),
    };
  });
  for (let now = from * 1_000 + SPAN; now <= to * 1_000; now += SPAN)
    store.add('web', { span: SPAN, statements }, now);
}

function changes(store: QueryStore, now: number, schemaChangedAt = 0): string[] {
  const { queries } = rankQueries(
    store,
    { span: 3_600_000, limit: 1 },
    { now: now * 1_000, schemaChangedAt: schemaChangedAt * 1_000 },
  );
  return changedQueries(queries).map(
    ({ statement, version, change }) => `${statement} ${version} ${change?.kind}`,
  );
}

test('a first version and an equal one have no changes, and noise is none', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 100], { lookup: 0.2, list: 20 });
  assert.deepEqual(changes(store, 100), []);
  run(store, 'b', [100, 200], { lookup: 0.9, list: 30 });
  run(store, '', [200, 204], { nightly: 900 });
  assert.deepEqual(changes(store, 204), []);
});

test('a version names its slower and its new statements, also after a rollback', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 100], { lookup: 0.2, list: 20 });
  run(store, 'b', [100, 120], { lookup: 0.2, list: 80, added: 1 });
  run(store, 'a', [120, 200], { lookup: 0.2, list: 20 });
  assert.deepEqual(changes(store, 200), ['list b slower', 'added b new']);
});

test('a few slow executions prove a slowdown only if the server does more work for them', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 4], { lookup: 0.2, list: 0.5, report: 200 });
  run(store, 'b', [4, 8], { lookup: 9, list: 6, report: 900 });
  assert.deepEqual(changes(store, 8), ['lookup b slower']);
});

test('a busy host slows every statement down, and only one that stands out is named', () => {
  const all = (ms: number): Record<string, number> =>
    Object.fromEntries(Array.from({ length: 19 }, (_, n) => [`statement ${n}`, ms]));
  const store = new QueryStore(0);
  run(store, 'a', [0, 100], { ...all(2), list: 2 });
  run(store, 'b', [100, 200], { ...all(12), list: 100 });
  assert.deepEqual(changes(store, 200), ['list b slower']);
});

test('a migration alone is a release, and the changed plan comes before the statements that it has delayed', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 600], { lookup: 0.2, list: 20 });
  run(store, 'a', [600, 620], { lookup: 9, list: 90 });
  assert.deepEqual(changes(store, 620), []);
  assert.deepEqual(changes(store, 620, 601), ['lookup a slower', 'list a slower']);
  const [first] = changedQueries(
    rankQueries(store, { span: 1e6, limit: 9 }, { now: 620_000, schemaChangedAt: 601_000 }).queries,
  );
  assert.equal(first?.change?.kind === 'slower' && planChange(first.change), 't: index k, now a full scan');
});

test('a migration is still traced hours later, although it came in the first seconds', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 4], { lookup: 0.2 });
  run(store, 'a', [4, 20_000], { lookup: 9 });
  assert.deepEqual(changes(store, 20_000, 4), ['lookup a slower']);
});

test("the old version's time on the new schema does not hide what the migration has done", () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 40], { lookup: 0.2 });
  run(store, 'a', [40, 100], { lookup: 9 });
  run(store, 'b', [100, 112], { lookup: 9 });
  assert.deepEqual(changes(store, 112, 41), ['lookup b slower']);
});

test('a day takes few periods and loses no execution, and then old statements are forgotten', () => {
  const store = new QueryStore(0);
  run(store, 'a', [0, 4], { once: 1 });
  run(store, 'a', [0, 40_000], { lookup: 1 });
  const periods = store.statements.at(-1)?.periods ?? [];
  assert.ok(periods.length <= 30, String(periods.length));
  assert.equal(sumOf(periods).count, 100_000);
  const late = KEPT_MS / 1_000 + 8;
  run(store, 'a', [late, late + 4], { lookup: 1 });
  assert.deepEqual(
    store.statements.map(({ shape }) => shape),
    ['lookup'],
  );
  run(
    store,
    'a',
    [late + 4, late + 8],
    Object.fromEntries(Array.from({ length: 2 * MOST_STATEMENTS }, (_, n) => [n, 1])),
  );
  assert.equal(store.statements.length, MOST_STATEMENTS);
});

test('a percentile is within a tenth of the exact one', async () => {
  await fc.assert(
    fc.property(fc.array(fc.double({ min: 0.01, max: 1e6, noNaN: true }), { minLength: 1 }), (durations) => {
      const figures = sumOf(durations.map((ms) => ({ count: 1, time: ms, buckets: { [bucketOf(ms)]: 1 } })));
      const exact = durations.toSorted((a, b) => a - b)[Math.ceil(durations.length * 0.95) - 1] ?? 0;
      assert.ok(Math.abs(percentileOf(figures, 95) / exact - 1) < 0.1);
    }),
    { seed: 1 },
  );
});
