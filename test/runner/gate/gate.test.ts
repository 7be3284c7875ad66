import assert from 'node:assert/strict';
import { appendFileSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { downloadsOf, type Downloads } from '../downloads.ts';
import { estimator, record, resultsIn, textOf } from '../records.ts';
import { matching, testFiles } from '../test-files.ts';
import { inputsOf } from './inputs.ts';
import { isInGate, touchedBy, withinBudget } from './select.ts';
import { filesIn, git, treeOf } from './source.ts';

const texts = new Map<string, string>();
const read = (file: string) => texts.get(file) ?? texts.set(file, textOf(file)).get(file) ?? '';
const [gate = [], nightly = []] = [false, true].map((isNightly) =>
  testFiles('.', true).filter((file) => isInGate(file, isNightly, read)),
);

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'gate-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('the night has every long test, and the gate repeats nothing of npm test', () => {
  const soaks = globSync('test/**/*.soak.ts');
  assert.deepEqual(
    [...soaks, ...gate].filter((file) => !nightly.includes(file)),
    [],
  );
  assert.ok(
    nightly.includes('packages/migrator/test/kill.test.ts') &&
      !gate.includes('packages/migrator/test/kill.test.ts'),
  );
  assert.ok(!nightly.includes('packages/machine/test/apply.test.ts'));
});

test('the manual names only long tests that exist', () => {
  const pages = globSync(['*.md', 'docs/**/*.md']).map(textOf).join('\n');
  const named = [...pages.matchAll(/npm run soak -- ([a-z][\w/.-]*)/g)].map(([, pattern = '']) => pattern);
  assert.ok(named.length > 0);
  assert.deepEqual(
    named.filter((pattern) => matching(nightly, [pattern]).length === 0),
    [],
  );
});

test('a result depends on the code that the test exercises, and not on docs or other tests', () => {
  const files = {
    'packages/base/src/files.ts': 'machine cluster',
    'packages/machine/src/platform/successor.ts': 'machine',
    'src/daemon/operator/a.ts': 'cluster',
    'charts/app/values.yaml': 'cluster',
    'test/cluster/lib/node.sh': 'cluster',
    'packages/testing/src/installed-mariadb.ts': 'machine',
    'packages/testing/fixtures/counter.ts': 'machine cluster',
    'README.md': 'cluster',
    'src/dashboard/page/a.tsx': '',
    'src/base/files.test.ts': '',
    'packages/machine/test/kill.test.ts': '',
    'CHANGELOG.md': '',
    'docs/guides/routes.md': '',
  };
  const fake = (file: string) => (file === 'test/kubernetes/a.soak.ts' ? "read('README.md')" : read(file));
  const machine = inputsOf('e2e/machine/operations/mariadb-upgrade.soak.ts', read);
  const cluster = inputsOf('test/kubernetes/a.soak.ts', fake);
  for (const [file, expected] of Object.entries(files)) {
    const found = [machine(file) && 'machine', cluster(file) && 'cluster'];
    assert.equal(found.filter(Boolean).join(' '), expected, file);
  }
});

test('a change selects the tests about it first, and a budget leaves out the rest', () => {
  assert.deepEqual(touchedBy(['CHANGELOG.md'], gate, read), []);
  assert.match(touchedBy(['packages/mariadb-ha/src/galera/turn.ts'], gate, read)[0] ?? '', /galera/);
  assert.match(touchedBy(['packages/ledger/src/guard.ts'], gate, read)[0] ?? '', /ledger/);
  const own = 'e2e/machine/site/faults.soak.ts';
  assert.equal(touchedBy(['packages/ledger/src/guard.ts', own], gate, read)[0], own);
  assert.deepEqual(withinBudget(['5', '6', '4', '2'], 10, Number), ['5', '4']);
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
  const of = (file: string): Downloads => downloadsOf([`test/${file}`], textOf);
  assert.ok(of('database/settings-catalog.soak.ts').calls('newerMariadb'));
  assert.ok(!of('migration/second-series.soak.ts').calls('newerMariadb'));
  assert.deepEqual(of('life-cycle/life.test.ts').programs, ['versitygw']);
});
