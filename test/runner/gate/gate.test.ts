import assert from 'node:assert/strict';
import { appendFileSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { downloadsOf, type Downloads } from '../downloads.ts';
import { estimator, record, resultsIn, textOf } from '../records.ts';
import { matching, testFiles } from '../test-files.ts';
import { inputsOf } from './inputs.ts';
import { filesIn, git, treeOf } from './source.ts';
import { verdictOf } from './verdict.ts';

const texts = new Map<string, string>();
const read = (file: string) => texts.get(file) ?? texts.set(file, textOf(file)).get(file) ?? '';

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'gate-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('the manual names only long tests that exist', () => {
  const pages = globSync(['*.md', 'docs/**/*.md', '{packages,e2e}/*/{,docs/}*.md']).map(textOf).join('\n');
  const named = [...pages.matchAll(/npm run soak -- ([a-z][\w/.-]*)/g)].map(([, pattern = '']) => pattern);
  assert.ok(named.length > 0);
  assert.deepEqual(
    named.filter((pattern) => matching(testFiles(true), [pattern]).length === 0),
    [],
  );
});

test('a result depends on the packages that the test uses, and not on docs or other tests', () => {
  const tests: Record<string, string> = {
    'packages/ledger/test/library.soak.ts': "import '../src/guard.ts';",
    'e2e/machine/machine.soak.ts': "import '@holdfast/testing/programs';",
    'e2e/kubernetes/cluster.soak.ts': "import '../../test/cluster/images.ts'; read('README.md');",
  };
  const files = {
    'packages/base/src/files.ts': 'library machine cluster',
    'packages/mariadb/src/accounts.ts': 'library machine cluster',
    'package-lock.json': 'library machine cluster',
    'packages/router/src/explain.ts': 'machine cluster',
    'packages/cli/src/completion.ts': 'machine cluster',
    'packages/kubernetes/src/daemon/operator/main.ts': 'cluster',
    'charts/app/values.yaml': 'cluster',
    'test/cluster/lib/node.sh': 'cluster',
    'packages/testing/fixtures/counter.ts': 'machine',
    'README.md': 'cluster',
    'packages/base/src/files.test.ts': '',
    'packages/ledger/test/ledger.test.ts': '',
    'CHANGELOG.md': '',
  };
  const inputs = Object.keys(tests).map((name) => ({
    name: basename(name, '.soak.ts'),
    has: inputsOf(name, (file) => tests[file] ?? read(file)),
  }));
  for (const [file, expected] of Object.entries(files)) {
    const touched = inputs.filter(({ has }) => has(file)).map(({ name }) => name);
    assert.equal(touched.join(' '), expected, file);
  }
});

test('a file that passes only when it is repeated has not passed', () => {
  const of = (...runs: boolean[]): string => verdictOf(runs.map((isGreen) => ({ isGreen })));
  assert.deepEqual(
    [of(), of(true), of(false), of(false, true), of(true, false)],
    ['not run', 'passed', 'failed', 'flaky', 'flaky'],
  );
});

test('the source changes with uncommitted and new files, but not with a commit or an ignored file', (t) => {
  const root = folder(t);
  const commit = () => {
    git(root, ['add', '--all']);
    git(root, ['-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '--message=test']);
  };
  git(root, ['init']);
  writeFileSync(join(root, '.gitignore'), 'ignored\n');
  commit();
  const first = treeOf(root);
  writeFileSync(join(root, 'ignored'), '');
  assert.equal(treeOf(root), first);
  writeFileSync(join(root, 'new'), '');
  const second = treeOf(root);
  assert.deepEqual(
    filesIn(root, second).map(([path]) => path),
    ['.gitignore', 'new'],
  );
  assert.equal(git(root, ['status', '--short']), '?? new');
  commit();
  assert.equal(treeOf(root), second);
});

test("a file's last green run gives its duration, also after an interrupted write", (t) => {
  const file = join(folder(t), 'state', 'results.jsonl');
  const result = { file: 'test/a.soak.ts', mode: 'soak', isGreen: true, seconds: 7 } as const;
  record(file, result);
  appendFileSync(file, '\n{"file":"a","mo');
  record(file, { ...result, seconds: 8 });
  record(file, { ...result, seconds: 1, isGreen: false });
  assert.equal(estimator(resultsIn(file), 'soak')(result.file), 8);
});

test('what a test downloads through a helper is fetched before it starts, and nothing else', () => {
  const of = (file: string): Downloads => downloadsOf([file], textOf);
  assert.ok(of('packages/mariadb-ha/test/settings-catalog.soak.ts').calls('newerMariadb'));
  assert.ok(!of('packages/migrator/test/second-series.soak.ts').calls('newerMariadb'));
  assert.deepEqual(of('e2e/machine/life-cycle/life.test.ts').programs, ['versitygw']);
});
