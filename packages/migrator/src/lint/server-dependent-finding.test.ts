import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serverDependentFinding } from './server-dependent-finding.ts';

const unknown = { earlier: [], changed: [], sizes: undefined, topology: undefined };
const token = 'ALTER TABLE orders ADD token CHAR(36) DEFAULT UUID()';

test('the finding is a warning that names the cause, the cost and the cheaper way', () => {
  const sizes = new Map([
    ['orders', { rows: 900, bytes: 2 ** 20 }],
    ['users', { rows: 5, bytes: 2 ** 21 }],
  ]);
  const [found] = serverDependentFinding(token, { ...unknown, sizes, topology: 'galera' });
  assert.equal(found?.severity, 'warning');
  assert.match(
    found.message ?? '',
    /^orders can differ .*UUID\(\)\. .*refuses.*900 rows.*3 MB.*switchovers wait.*base backup/,
  );
  assert.match(found.rewrite ?? '', /without that default, .*with UPDATE/);
  assert.match(serverDependentFinding(token, unknown)[0]?.message ?? '', /With several servers/);
  assert.deepEqual(serverDependentFinding('ALTER TABLE orders ALTER token SET DEFAULT UUID()', unknown), []);
});

test('a column that dynamic SQL adds is found in the schema', () => {
  const table = (...columns: string[]): string => `CREATE TABLE \`orders\` (\n  ${columns.join(',\n  ')}\n)`;
  const id = '`id` uuid DEFAULT uuid()';
  const plain = '`a` int DEFAULT NULL';
  const random = '`b` double DEFAULT rand()';
  const messageAfter = (sql: string, ...columns: string[]): string | undefined => {
    const changed = [{ object: 'table orders', found: table(id), expected: table(id, ...columns) }];
    return serverDependentFinding(sql, { ...unknown, changed })[0]?.message;
  };
  assert.match(messageAfter('EXECUTE change', plain, random) ?? '', /^orders can differ .*RAND\(\)/);
  assert.equal(messageAfter('EXECUTE change', plain), undefined);
  assert.equal(messageAfter('CREATE OR REPLACE TABLE orders LIKE other', random), undefined);
});

test('a setting that the file has changed is named, but not a user variable of that name', () => {
  const messageAfter = (setting: string): string | undefined =>
    serverDependentFinding('ALTER TABLE t MODIFY a DATETIME', {
      ...unknown,
      topology: 'galera',
      earlier: [setting],
    })[0]?.message;
  assert.match(
    messageAfter("/*!40103 SET @a = 1, @@TIME_ZONE='+00:00' */") ?? '',
    /session's time_zone .*wait$/,
  );
  assert.equal(messageAfter('SET @time_zone = @@time_zone'), undefined);
});
