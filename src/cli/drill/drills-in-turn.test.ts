import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drillsOn } from '../../drill/drills.ts';
import type { Shown } from '../../drill/report.ts';
import { inTurn } from './drills-in-turn.ts';

test('the drills after one that the application has not come back from are named as left out', async () => {
  const told: string[] = [];
  const { shown, skipped } = await inTurn(
    drillsOn('machine').slice(0, 3),
    (drill) => Promise.resolve({ drill, outcome: { notBack: 'not ready again' } } as Shown),
    (text) => told.push(text),
  );
  assert.deepEqual([shown.length, skipped.map(({ name }) => name)], [1, ['freeze-instance', 'restart']]);
  assert.equal(told[1], '  restart is left out: the application may not be whole after kill-instance');
});
