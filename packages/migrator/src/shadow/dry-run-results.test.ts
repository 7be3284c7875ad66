import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DryRunStep } from './dry-run.ts';
import { DryRunResults } from './dry-run-results.ts';

const step = (before: string): DryRunStep => ({ before, after: `${before}+`, isSingle: true, changes: [] });

test('a step is awaited until the dry run has reached it', async () => {
  const steps = new DryRunResults([step('a')]);
  assert.equal((await steps.at(0))?.before, 'a');
  assert.equal(steps.known(2), undefined);
  const third = steps.at(2);
  steps.add(step('b'));
  steps.add(step('c'));
  assert.equal((await third)?.before, 'c');
  assert.equal(steps.known(1)?.before, 'b');
});

test('a step that the dry run never reaches is not awaited', async () => {
  const steps = new DryRunResults();
  const waiting = [steps.at(0), steps.at(1)];
  steps.add(step('a'));
  steps.end();
  const found = await Promise.all(waiting);
  assert.deepEqual(
    found.map((one) => one?.before),
    ['a', undefined],
  );
  assert.equal(await steps.at(7), undefined);
});
