import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorSignatureOf } from './error-signature.ts';
import { preparationOf, rowsBefore, withoutReferrers, withEmptiedTable } from './prepared-replay.ts';

const tables = ['users', 'orders', 'posts'].map((name) => ({ name, columns: ['id'], key: ['id'] }));
const sent = { statement: 'DELETE FROM `Users` WHERE id = 1', parameters: [] };

test('the tables that a statement names are emptied', () => {
  assert.deepEqual(withEmptiedTable(sent, tables), [{ ...sent, emptied: ['users'] }]);
  assert.deepEqual(
    rowsBefore({ ...sent, emptied: ['users'] }, { tables, rows: [[{ id: '1' }], [{ id: '2' }], []] }),
    [[], [{ id: '2' }], []],
  );
});

test('referencing rows are deleted, one table at a time', () => {
  const refused = (table: string): ReturnType<typeof errorSignatureOf> =>
    errorSignatureOf(
      1451,
      `a foreign key constraint fails (\`shop\`.\`${table}\`, CONSTRAINT \`c\` FOREIGN KEY (\`user_id\`) REFERENCES \`users\` (\`id\`))`,
    );
  const once = withoutReferrers(sent, refused('orders'), tables);
  assert.deepEqual(once?.emptied, ['orders']);
  assert.deepEqual(withoutReferrers(once, refused('posts'), tables)?.emptied, ['orders', 'posts']);
  assert.equal(withoutReferrers(once, refused('orders'), tables), undefined);
  assert.equal(withoutReferrers(sent, errorSignatureOf(1062, 'Duplicate entry'), tables), undefined);
});

test('the last insert id is always the same', () => {
  assert.deepEqual(preparationOf({ statement: 'SELECT LAST_INSERT_ID()', parameters: [] }), [
    'SET last_insert_id = 1',
  ]);
  assert.deepEqual(preparationOf(sent), []);
});
