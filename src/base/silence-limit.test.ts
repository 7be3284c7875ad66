import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSilenceLimit } from './silence-limit.ts';

test('work may take any time while it makes progress, and is aborted when it stalls', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await withSilenceLimit(1_000, (signal, progress) => {
    for (let step = 0; step < 10; step += 1) {
      t.mock.timers.tick(999);
      progress();
    }
    assert.equal(signal.aborted, false);
    t.mock.timers.tick(1_000);
    assert.match(String(signal.reason), /no progress for 1 s/);
    return Promise.resolve();
  });
});
