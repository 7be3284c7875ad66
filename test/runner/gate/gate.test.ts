import assert from 'node:assert/strict';
import { appendFileSync, existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { downloadsOf, type Downloads } from '../downloads.ts';
import { testFiles } from '../test-files.ts';
import { PARTS } from './parts.ts';
import { dueFiles, git, latestRuns, record, sourceOf, textOf, withAttempt } from './records.ts';
import { filesByPart, isLong, touchedParts } from './select.ts';

const long = testFiles('.', true).filter((file) => isLong(file, PARTS, textOf));
const files = filesByPart(long, PARTS);
const touched = (...changed: string[]) => touchedParts(changed, PARTS, files, textOf);

function folder(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'gate-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('every long test is in exactly one part', () => {
  assert.deepEqual([...files.values()].flat().toSorted(), long);
  assert.ok(long.includes('test/migration/kill.test.ts') && !long.includes('test/machine/apply.test.ts'));
});

test('the parts name only tests and sources that exist', () => {
  const parts = Object.values(PARTS);
  const prefixes = parts.flatMap(({ tests }) => tests);
  assert.deepEqual(
    prefixes.filter((prefix) => !long.some((file) => file.startsWith(prefix))),
    [],
  );
  assert.deepEqual(
    parts.flatMap(({ sources }) => sources).filter((path) => !existsSync(path)),
    [],
  );
});

test('the manual names only parts that exist', () => {
  const pages = globSync(['*.md', 'docs/**/*.md']).map(textOf).join('\n');
  const named = [...pages.matchAll(/npm run soak -- ([a-z][\w-]*)/g)].map(([, part = '']) => part);
  assert.ok(named.length > 0);
  assert.deepEqual(
    named.filter((part) => !Object.hasOwn(PARTS, part)),
    [],
  );
});

test('a change touches the parts that test its code or use its helper, and no others', () => {
  assert.deepEqual(touched('CHANGELOG.md'), []);
  assert.deepEqual(touched('src/ledger/guard.ts'), [
    'life-cycle',
    'kubernetes-life-cycle',
    'kubernetes-long-lives',
    'kubernetes-cloud',
    'migration',
  ]);
  assert.deepEqual(touched('src/ledger/guard.test.ts'), ['controller']);
  assert.deepEqual(touched('test/migration/cutting-proxy.ts'), ['migration']);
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
  const first = sourceOf(root);
  writeFileSync(join(root, 'ignored'), '');
  assert.equal(sourceOf(root), first);
  writeFileSync(join(root, 'new'), '');
  const second = sourceOf(root);
  assert.notEqual(second, first);
  assert.equal(git(root, ['status', '--short']), '?? new');
  commit();
  assert.equal(sourceOf(root), second);
});

test('the latest run of a part on the same source counts, also after an interrupted write', (t) => {
  const file = join(folder(t), 'state', 'gate.jsonl');
  const run = { part: 'a', source: 'one', commit: '', seed: 1, seconds: 1, hasPassed: true, at: '' };
  record(file, run);
  record(file, { ...run, part: 'b', source: 'two' });
  appendFileSync(file, '\n{"part":"a","sou');
  record(file, { ...run, hasPassed: false });
  assert.deepEqual([...latestRuns(file, 'one')], [['a', { ...run, hasPassed: false }]]);
});

const green = (name: string) => ({ name, isGreen: true });

test('an interrupted part continues with the files that have not passed, and keeps its time', () => {
  const first = withAttempt(undefined, { end: 'interrupted', results: [green('x')], seconds: 60 });
  assert.equal(first.hasPassed, false);
  assert.deepEqual(dueFiles(['x', 'y'], first), ['y']);
  const second = withAttempt(first, { end: 'passed', results: [green('y')], seconds: 5 });
  assert.deepEqual(second, { hasPassed: true, failed: [], seconds: 65 });
});

for (const end of ['failed', 'interrupted'] as const)
  test(`a part that has ${end === 'failed' ? 'ended' : 'been interrupted'} after a failure runs whole again, and the failure stays on record`, () => {
    const first = withAttempt(undefined, { end: 'interrupted', results: [green('x')], seconds: 60 });
    const second = withAttempt(first, {
      end,
      results: [green('y'), { name: 'z', isGreen: false }],
      seconds: 5,
    });
    assert.deepEqual(dueFiles(['x', 'y', 'z'], second), ['x', 'y', 'z']);
    const third = withAttempt(second, { end: 'passed', results: ['x', 'y', 'z'].map(green), seconds: 70 });
    assert.deepEqual(third, { hasPassed: true, failed: ['z'], seconds: 70 });
  });

test('what a test downloads through a helper is fetched before it starts, and nothing else', () => {
  const of = (file: string): Downloads => downloadsOf([`test/${file}`], textOf);
  assert.ok(of('database/settings-catalog.soak.ts').calls('newerMariadb'));
  assert.ok(!of('migration/second-series.test.ts').calls('newerMariadb'));
  assert.deepEqual(of('life-cycle/life.test.ts').programs, ['versitygw']);
});
