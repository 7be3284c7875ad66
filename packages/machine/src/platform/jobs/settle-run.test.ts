import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settleRun } from './settle-run.ts';

const RUN = { id: 'a', startedAt: 20, template: '', until: 20 };
const RECORD = { handledUntil: 10, run: RUN, results: [] };

test('a run that was recorded but never started leaves its tick due', () => {
  assert.deepEqual(settleRun(RECORD, { trace: undefined }), { handledUntil: 10, results: [] });
});

test('a run that was cut off, or could not be spawned, has used its tick', () => {
  for (const end of [{ trace: { at: 21 } }, { trace: undefined, exit: { text: 'no folder', at: 21 } }]) {
    const { handledUntil, results } = settleRun(RECORD, end);
    assert.deepEqual([handledUntil, results[0]?.succeeded], [20, false]);
  }
});

test('a manual run uses no tick, and a stopped run fails even if it exits with 0', () => {
  const run = { ...RUN, until: undefined, stopReason: 'too slow' };
  assert.deepEqual(settleRun({ ...RECORD, run }, { trace: { at: 25, code: 0 } }), {
    handledUntil: 10,
    results: [{ id: 'a', manual: true, startedAt: 20, endedAt: 25, succeeded: false, outcome: 'too slow' }],
  });
});
