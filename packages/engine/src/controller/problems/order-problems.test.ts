import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { KINDS, orderProblems, type Problem, type Symptom } from './order-problems.ts';

const RUNS = { seed: 55, numRuns: 500 };
const entry = fc.record({
  kind: fc.constantFrom(...KINDS),
  severity: fc.constantFrom('failing', 'warning', 'waiting'),
  scope: fc.constantFrom('database', 'web', 'cart'),
  hasOwnCause: fc.boolean(),
});
const entries: fc.Arbitrary<Symptom[]> = fc
  .array(entry)
  .map((all) => all.map((one, index) => ({ ...one, part: String(index), reason: '', command: '' })));
const partsOf = (problems: readonly Problem[]): string[] =>
  problems.flatMap((one) => [one, ...one.symptoms]).map(({ part }) => part);

test('every problem appears exactly once, as a cause or as a symptom', async () => {
  await fc.assert(
    fc.property(entries, (all) => {
      assert.deepEqual(partsOf(orderProblems(all)).toSorted(), all.map(({ part }) => part).toSorted());
    }),
    RUNS,
  );
});

test('the kind of the first problem does not depend on the order in which they were found', async () => {
  const first = (all: readonly Symptom[]): string | undefined => orderProblems(all)[0]?.kind;
  await fc.assert(
    fc.property(entries, (all) => assert.equal(first(all), first(all.toReversed()))),
    RUNS,
  );
});

test('standing warnings move no other problem', async () => {
  await fc.assert(
    fc.property(entries, (all) => {
      const others = partsOf(orderProblems(all.filter(({ kind }) => kind !== 'standing')));
      assert.deepEqual(partsOf(orderProblems(all)).slice(0, others.length), others);
    }),
    RUNS,
  );
});

test('a failure is a symptom only of a failure, and of none elsewhere if it has its own cause', async () => {
  await fc.assert(
    fc.property(entries, (all) => {
      for (const cause of orderProblems(all))
        for (const { severity, hasOwnCause, scope } of cause.symptoms) {
          assert.ok(severity !== 'failing' || cause.severity === 'failing');
          assert.ok(hasOwnCause !== true || scope === cause.scope);
        }
    }),
    RUNS,
  );
});
