import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogFeeds } from './log-feeds.ts';

test('pages share a reader, which keeps the newest lines and stops when no page polls', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const signals: AbortSignal[] = [];
  const feeds = new LogFeeds(async (_, onLine, signal) => {
    signals.push(signal);
    for (let n = 1; n <= 9_000; n++) onLine({ id: 'web-1', text: String(n) });
  });
  const { first, lines } = feeds.after('web', 0);
  assert.deepEqual([lines.length, lines.at(-1)?.text], [2_000, '9000']);
  assert.deepEqual(feeds.after('web', lines.at(-2)?.number ?? 0).lines, lines.slice(-1));
  t.mock.timers.tick(10_000);
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true],
  );
  assert.notEqual(feeds.after('web', 0).first, first);
});
