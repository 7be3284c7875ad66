import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXCLUSIVE, inStartOrder, isTestFile, matching, needOf, needOfAll, testFiles } from './test-files.ts';

test('a package, or a partial path as a shell completes it, selects files', () => {
  const parse = 'packages/spec/src/parse.test.ts';
  const kill = 'packages/machine/test/kill.test.ts';
  const files = [parse, kill, 'e2e/machine/life-cycle/life.test.ts'];
  assert.deepEqual(matching(files, ['machine']), [kill]);
  assert.deepEqual(matching(files, ['kill']), [kill]);
  assert.deepEqual(matching(files, [`./${parse}`, 'spec/']), [parse]);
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

test('soak files run only in the soak', () => {
  assert.equal(isTestFile('e2e/machine/handoff/drill.soak.ts', false), false);
  assert.equal(isTestFile('e2e/machine/handoff/drill.soak.ts', true), true);
  assert.equal(isTestFile('packages/router/test/hash.test.ts', true), true);
  assert.equal(isTestFile('e2e/machine/handoff/notes-app.ts', true), false);
});

test('each file that is to run alone exists', () => {
  const files = testFiles(true);
  assert.deepEqual(
    EXCLUSIVE.filter((file) => !files.includes(file)),
    [],
  );
});

test('files without polling start first, and otherwise the longest', () => {
  const files = ['packages/migrator/2', 'packages/migrator/1', 'packages/router/9', 'e2e/machine/5'];
  assert.deepEqual(
    inStartOrder(files.toReversed(), (file) => Number(file.at(-1))),
    files,
  );
});
