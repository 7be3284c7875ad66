import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { allUnquoted, quoted, unquoted, withoutQuotes } from './quoted-text.ts';

test('a user who asks gets the text as it was, and anybody else what may be said instead', () => {
  const text = `V2.sql:1: ${quoted("Duplicate entry 'a\n\nb'", 'error 1062')}; web: ${quoted('a')}`;
  assert.equal(unquoted(text), "V2.sql:1: Duplicate entry 'a\n\nb'; web: a");
  assert.equal(withoutQuotes(text), 'V2.sql:1: error 1062; web: [left out]');
  assert.deepEqual(allUnquoted({ all: [{ text }], count: 1 }), { all: [{ text: unquoted(text) }], count: 1 });
});

test('nothing of a quote is left, whatever it contains, wherever it is cut, and whichever lines are dropped', async () => {
  const output = fc.string({ unit: fc.constantFrom('X', '⟦', '⟧', '¦', '\n', '\r', ' ') });
  await fc.assert(
    fc.property(output, fc.nat(40), fc.nat(3), (said, end, dropped) => {
      const lines = `exit code 1: ${quoted(said, 'a')} and ${quoted(quoted(said))}`.split('\n');
      const text = lines
        .toSpliced(dropped, 1)
        .join('\n')
        .slice(0, 13 + end);
      return !withoutQuotes(text).includes('X');
    }),
    { seed: 1, numRuns: 1_000 },
  );
});
