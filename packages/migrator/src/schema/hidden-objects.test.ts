import assert from 'node:assert/strict';
import { test } from 'node:test';
import { separateHidden } from './hidden-objects.ts';

const routine = { object: 'function f', expected: 'ROUTINE_DEFINITION: RETURN 1', found: 'DEFINER: x' };
const trigger = { object: 'trigger t', expected: 'ACTION_STATEMENT: SET @a = 1' };
const table = { object: 'table t', expected: 'a', found: 'b' };
const all = [routine, trigger, table];

function unseen(...grants: string[]): unknown {
  return separateHidden(all, 'my_app', grants).unseen.map((text) => text.replace(/:.* needs/, ' needs'));
}

test('what an account may not see is not drift, and the missing privilege is named', () => {
  assert.deepEqual(separateHidden(all, 'my_app', []).drift, [table]);
  assert.deepEqual(unseen('GRANT SELECT ON `my\\_app`.* TO `ci`@`%`'), [
    'function f needs SELECT ON mysql.proc',
    'trigger t needs TRIGGER ON my_app.*',
  ]);
});

test('an object that the account could see but does not is missing', () => {
  for (const grant of [
    'GRANT SELECT, TRIGGER ON `my\\_app`.* TO `ci`@`%`',
    'GRANT ALL PRIVILEGES ON `my%`.* TO `ci`@`%`',
    'GRANT ALL PRIVILEGES ON *.* TO `ci`@`%` WITH GRANT OPTION',
  ])
    assert.deepEqual(unseen(grant), ['function f needs SELECT ON mysql.proc']);
  assert.equal((unseen('GRANT ALL PRIVILEGES ON `my`.* TO `ci`@`%`') as unknown[]).length, 2);
});
