import assert from 'node:assert/strict';
import { test } from 'node:test';
import { touchedBy } from './touched-objects.ts';

test('every name of a statement is touched, however it is quoted and whatever its comments contain', () => {
  const sql = 'DROP TABLE /* a ` and a " */ app.Plain, a$b, größe, `odd name`, "ansi name", [bracket name]';
  const touched = touchedBy(sql, ['drop_table']);
  assert.equal(touched?.kind, 'tables');
  for (const name of ['Plain', 'plain', 'a$b', 'größe', 'odd name', 'ansi name', 'bracket name'])
    assert.ok(touched.names.has(name), name);
});

test('a statement that runs others, or has a quote inside a name, forces a full read', () => {
  assert.equal(touchedBy('CALL p()', ['call_procedure', 'create_table']), undefined);
  assert.equal(touchedBy('EXECUTE IMMEDIATE @sql', ['execute_immediate', 'drop_procedure']), undefined);
  assert.equal(touchedBy('DROP TABLE `a``b`', ['drop_table']), undefined);
});
