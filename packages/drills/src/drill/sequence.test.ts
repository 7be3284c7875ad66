import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drillsOn, type Drill } from './drills.ts';
import type { DrillReport } from './report.ts';
import { runInSequence, type DrillsResult } from './sequence.ts';

test('drills after one that the application has not recovered from are reported as skipped', async () => {
  const printed: string[] = [];
  const { shown, skipped } = await runInSequence(
    drillsOn('machine').slice(0, 3),
    (drill) => Promise.resolve({ drill, outcome: { notBack: 'not ready again' } } as DrillReport),
    (text) => printed.push(text),
  );
  assert.deepEqual([shown.length, skipped.map(({ name }) => name)], [1, ['freeze-instance', 'restart']]);
  assert.equal(printed[1], '  restart is left out: the application may not be healthy after kill-instance');
});

test('a destructive drill runs only when it is the one that was named', async () => {
  const run = (drills: readonly Drill[]): Promise<DrillsResult> =>
    runInSequence(
      drills,
      (drill) => Promise.resolve({ drill, outcome: {} } as DrillReport),
      () => undefined,
    );
  const all = drillsOn('cluster');
  assert.deepEqual(
    (await run(all)).skipped.map(({ name }) => name),
    ['lose-disk'],
  );
  assert.equal((await run(all.filter(({ name }) => name === 'lose-disk'))).shown.length, 1);
});
