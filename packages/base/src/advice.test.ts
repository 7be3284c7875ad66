import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withTargetFlags } from './advice.ts';

const complete = (text: string): string => withTargetFlags(text, ' --context prod');

test('every recommended command gets the flags at its end', () => {
  assert.equal(
    complete(
      'See why: holdfast logs. To go back: holdfast restore --to latest\nOr: holdfast migrate resume.',
    ),
    'See why: holdfast logs --context prod. To go back: holdfast restore --to latest --context prod\nOr: holdfast migrate resume --context prod.',
  );
});

test('the placeholder in advice from a cluster gives way to the flags', () => {
  const text = 'To run them: holdfast migrate resume --context NAME --namespace bank';
  assert.equal(complete(text), 'To run them: holdfast migrate resume --context prod');
  assert.equal(withTargetFlags(text, ''), text);
});

test('prose and commands that name a cluster stay as they are', () => {
  for (const text of [
    'it was interrupted: holdfast migrate run resumes from there.',
    'Save it: holdfast backup key --context . --namespace bank > key.txt',
    'See: holdfast status --context other',
    'On a machine: holdfast up --detach',
  ])
    assert.equal(complete(text), text);
});
