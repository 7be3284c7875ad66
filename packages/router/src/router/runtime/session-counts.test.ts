import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SessionCounts } from './session-counts.ts';

test('a large count is reused for long, none for more than a minute, and 0 never', async () => {
  let now = 0;
  const counts = new SessionCounts(() => now);
  const at = (time: number, actual: number): Promise<number> => {
    now = time;
    return counts.of('web/1', () => Promise.resolve(actual));
  };
  assert.equal(await at(0, 150_000), 150_000);
  assert.equal(await at(59_999, 5), 150_000);
  assert.equal(await at(60_000, 5), 5);
  assert.equal(await at(60_005, 0), 0);
  assert.equal(await at(60_005, 30_000), 30_000);
  counts.forget('web/1');
  assert.equal(await at(60_005, 0), 0);
});
