import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lockAdvice } from './lock-advice.ts';

const advice = (part: string, definition = ''): string => lockAdvice({ parts: [part], definition });

test('changes that are cheaper as separate statements are shown that way', () => {
  const apart = ['ALTER TABLE shops ADD mark INT', 'ALTER TABLE shops ADD INDEX (mark)'];
  assert.match(
    lockAdvice({ parts: [], apart, definition: '' }),
    /separate.*: ALTER TABLE shops ADD mark INT; ALTER TABLE shops ADD INDEX/,
  );
});

test('each kind of change has its own advice', () => {
  assert.match(advice('ADD CONSTRAINT owner FOREIGN KEY (id) REFERENCES t (id)'), /foreign_key_checks = 0/);
  assert.match(advice('ADD CONSTRAINT positive CHECK (a > 0)'), /triggers/);
  assert.match(advice('ADD total INT AS (a + b) STORED'), /VIRTUAL/);
  assert.match(advice('CHANGE a b BIGINT'), /backfill.*contract/);
  assert.match(advice('OPTIMIZE TABLE t'), /remove it/);
  assert.match(advice('DROP PRIMARY KEY'), /a table of the new form/);
});

test('a statement that adds a column is not advised to add a column', () => {
  assert.match(
    advice('ADD mark INT', '  FULLTEXT KEY `text` (`title`)'),
    /FULLTEXT index.*a table of its own/,
  );
  assert.match(
    advice('DROP COLUMN mark', '  `a` int(11) GENERATED ALWAYS AS (`b`) VIRTUAL'),
    /leave the column/,
  );
  assert.doesNotMatch(advice('ADD mark INT'), /add a column/);
});
