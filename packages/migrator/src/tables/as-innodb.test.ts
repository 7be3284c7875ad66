import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asInnodb } from './as-innodb.ts';

test('the engine of a table is replaced, but not the same words in a string, a name or a comment', () => {
  const around =
    "CREATE TABLE t (`ENGINE=Aria` INT COMMENT 'ENGINE=MyISAM', search_engine CSV) /* ENGINE=CSV */";
  const statement = { index: 1, line: 1, hash: 'written', repeatable: false, allowances: [] };
  const { sql, hash } = asInnodb({
    ...statement,
    sql: `${around} engine = aria, ROW_FORMAT=PAGE TRANSACTIONAL=1`,
  });
  assert.deepEqual([sql, hash], [`${around} engine = InnoDB `, 'written']);
});
