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

test('a gauge that changes counts as progress', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  let gauge = 0;
  const work = (signal: AbortSignal): Promise<void> => {
    for (; gauge < 50; gauge += 1) t.mock.timers.tick(100);
    assert.equal(signal.aborted, false);
    for (let step = 0; step <= 10; step += 1) t.mock.timers.tick(100);
    assert.equal(signal.aborted, true);
    return Promise.resolve();
  };
  await withSilenceLimit(1_000, work, () => gauge);
});
