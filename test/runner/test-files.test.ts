import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { EXCLUSIVE, inStartOrder, isTestFile, matching, needOf, needOfAll, testFiles } from './test-files.ts';

test('a partial path selects a file, also as a shell completes it', () => {
  const files = [
    'packages/spec/src/parse.test.ts',
    'test/migration/lease.test.ts',
    'packages/migrator/test/run.test.ts',
  ];
  assert.deepEqual(matching(files, ['lease']), ['test/migration/lease.test.ts']);
  assert.deepEqual(matching(files, ['./src/app/parse.test.ts', 'app/']), ['packages/spec/src/parse.test.ts']);
  assert.deepEqual(matching(files, ['nothing']), []);
  assert.deepEqual(matching(files, []), files);
});

test('only the prerequisites that the files need are prepared', () => {
  assert.equal(needOf('packages/spec/src/parse.test.ts'), 'packages');
  assert.equal(needOfAll(['packages/spec/src/parse.test.ts']), 'packages');
  assert.equal(
    needOfAll(['packages/spec/src/parse.test.ts', 'packages/migrator/test/run.test.ts']),
    'programs',
  );
  assert.equal(
    needOfAll(['e2e/kubernetes/application.test.ts', 'packages/migrator/test/run.test.ts']),
    'cluster',
  );
});

test('soak files run only in the soak, and the files of packages are ignored', () => {
  assert.equal(isTestFile('e2e/machine/handoff/drill.soak.ts', false), false);
  assert.equal(isTestFile('e2e/machine/handoff/drill.soak.ts', true), true);
  assert.equal(isTestFile('e2e/machine/handoff/handoff.soak.ts', true), true);
  assert.equal(isTestFile('examples/community/node_modules/a/a.test.ts', true), false);
  assert.equal(isTestFile('e2e/machine/handoff/notes-app.ts', true), false);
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
