import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inTimeOrder, timedByText } from './log-order.ts';

test('logs are merged by the times in their text, and a stack trace stays with its error', () => {
  const at = (second: number): Date => new Date(2027, 0, 8, 6, 0, second);
  const log = (id: string, modified: number, ...texts: string[]): ReturnType<typeof timedByText> =>
    timedByText(
      texts.map((text) => ({ id, text })),
      at(modified).getTime(),
    );
  const merged = inTimeOrder([
    log(
      'web',
      9,
      `${at(1).toISOString()} a`,
      `{"time":"${at(5).toISOString()}"} d`,
      'e',
      `${at(0).toISOString()} f`,
    ),
    log('plain', 4, 'c'),
    log('database', 9, '2027-01-08  6:00:02 b', '2027-01-08  6:00:07 g'),
  ]);
  assert.equal(merged.map(({ text }) => text.at(-1)).join(''), 'abcdefg');
});
