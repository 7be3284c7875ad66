import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAccounts, type AccountFiles } from './account-files.ts';
import { revokeOldValues, generateNextValues, activateNextValues, type FileChanges } from './rotation.ts';

const OLD: AccountFiles = { holdfast: 'a', 'holdfast-migrator': 'b', 'group.pem': 'c' };

/** The files after each of the changes. */
function steps(files: AccountFiles, changes: FileChanges): AccountFiles[] {
  const all = [files];
  for (const [name, value] of Object.entries(changes)) {
    const { [name]: _, ...others } = all.at(-1) ?? {};
    all.push(value === null ? others : { ...others, [name]: value });
  }
  return all;
}

function valid(files: AccountFiles): string[] {
  const { password, also = [] } = parseAccounts('app', files).admin;
  return [password, ...also];
}

test('a rotation can be interrupted anywhere and resumed, and every value in use stays valid', () => {
  const begun = steps(OLD, generateNextValues(OLD)).at(-1) ?? {};
  const [, next = ''] = valid(begun);
  assert.notEqual(next, 'a');
  for (const brokenOff of steps(begun, activateNextValues(begun))) {
    assert.deepEqual(valid(brokenOff).toSorted(), ['a', next].toSorted());
    assert.deepEqual(generateNextValues(brokenOff), {}, 'it does not start again');
    const used = steps(brokenOff, activateNextValues(brokenOff)).at(-1) ?? {};
    assert.deepEqual(valid(used), [next, 'a']);
    const finished = steps(used, revokeOldValues(used)).at(-1) ?? {};
    assert.deepEqual(Object.keys(finished).toSorted(), Object.keys(OLD).toSorted());
    assert.deepEqual(valid(finished), [next]);
    for (const [name, value] of Object.entries(finished)) assert.notEqual(value, OLD[name], name);
  }
});

test("an agent that sees the administrator's change sees the whole step", () => {
  const begun = steps(OLD, generateNextValues(OLD));
  for (const files of begun.slice(0, -1)) assert.equal(valid(files).length, 1);
  const ready = begun.at(-1) ?? {};
  const used = steps(ready, activateNextValues(ready)).at(-1) ?? {};
  for (const files of steps(used, revokeOldValues(used)).slice(0, -1)) assert.ok(valid(files).includes('a'));
});

test('an interrupted first step generates the missing values and keeps the others', () => {
  for (const files of steps(OLD, generateNextValues(OLD))) {
    const missing = Object.keys(OLD)
      .map((name) => `next.${name}`)
      .filter((name) => !(name in files));
    assert.deepEqual(Object.keys(generateNextValues(files)).toSorted(), missing.toSorted());
  }
});

test('the temporary file of a password that is being written is no account', () => {
  const files = { ...OLD, 'holdfast-service-web': 'd' };
  const writing = { ...files, 'holdfast-service-web.0123456789ab.next': '' };
  assert.deepEqual(parseAccounts('app', writing), parseAccounts('app', files));
});
