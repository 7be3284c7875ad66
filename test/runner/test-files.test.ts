import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { EXCLUSIVE, inStartOrder, isTestFile, matching, needOf, needOfAll, testFiles } from './test-files.ts';

test('a partial path selects a file, also as a shell completes it', () => {
  const files = ['src/app/parse.test.ts', 'test/migration/lease.test.ts', 'test/migration/run.test.ts'];
  assert.deepEqual(matching(files, ['lease']), ['test/migration/lease.test.ts']);
  assert.deepEqual(matching(files, ['./src/app/parse.test.ts', 'app/']), ['src/app/parse.test.ts']);
  assert.deepEqual(matching(files, ['nothing']), []);
  assert.deepEqual(matching(files, []), files);
});

test('only the prerequisites that the files need are prepared', () => {
  assert.equal(needOf('src/app/parse.test.ts'), 'packages');
  assert.equal(needOfAll(['src/app/parse.test.ts']), 'packages');
  assert.equal(needOfAll(['src/app/parse.test.ts', 'test/migration/run.test.ts']), 'programs');
  assert.equal(needOfAll(['test/kubernetes/application.test.ts', 'test/migration/run.test.ts']), 'cluster');
});

test('soak files run only in the soak, and the files of packages are ignored', () => {
  assert.equal(isTestFile('test/handoff/drill.soak.ts', false), false);
  assert.equal(isTestFile('test/handoff/drill.soak.ts', true), true);
  assert.equal(isTestFile('test/handoff/handoff.test.ts', true), true);
  assert.equal(isTestFile('examples/community/node_modules/a/a.test.ts', true), false);
  assert.equal(isTestFile('test/handoff/notes-app.ts', true), false);
});

test('each file that is to run alone exists', () => {
  const files = testFiles(join(import.meta.dirname, '../..'), true);
  assert.deepEqual(
    EXCLUSIVE.filter((file) => !files.includes(file)),
    [],
  );
});

test('files without polling start first, and otherwise the longest', () => {
  const files = ['test/migration/2', 'test/migration/1', 'test/routing/9', 'test/machine/5'];
  assert.deepEqual(
    inStartOrder(files.toReversed(), (file) => Number(file.at(-1))),
    files,
  );
});
