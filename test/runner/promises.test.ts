/**
 * Checks that the docs and docs/internals/guarantees.md name only test files that exist, and all of them, and that
 * docs/internals/guarantees.md says truly where each of them runs.
 */
import assert from 'node:assert/strict';
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { isTestFile } from './test-files.ts';

const page = readFileSync('docs/internals/guarantees.md', 'utf8');
/** Tests are named like `machine/kill` or `src/controller/reconcile`. */
const namesIn = (text: string): string[] =>
  [...text.matchAll(/`([a-z-]+\/[a-z0-9/.-]+)`/g)].map(([, name = '']) => name);
const named = new Set(namesIn(page));
const found = readdirSync('test', { recursive: true, encoding: 'utf8' })
  .filter((file) => isTestFile(file, true))
  .map((file) => file.replace(/(\.test)?\.ts$/, ''));

test('every test is listed with its guarantee', () => {
  const missing = found.filter(
    (name) => !named.has(name) && !named.has(`test/${name}`) && !name.startsWith('runner/'),
  );
  assert.deepEqual(missing, []);
});

test('every listed test exists', () => {
  const isThere = (name: string): boolean =>
    found.includes(name) || existsSync(`${name}.test.ts`) || existsSync(name);
  assert.deepEqual(
    [...named].filter((name) => !isThere(name)),
    [],
  );
});

const HEADER = ['Guarantee', '`npm test`', 'Also in the soak'];
/** The introduction must have this sentence exactly when it is true. */
const ONLY_IN_SOAK = 'A guarantee whose `npm test` column is empty is checked only in the soak.';

/** Returns the test files that a name stands for. It may be that of a folder. */
function filesOf(name: string): string[] {
  const path = /^(src|test)\//.test(name) ? name : `test/${name}`;
  const file = path.endsWith('.soak') ? `${path}.ts` : `${path}.test.ts`;
  return existsSync(file) ? [file] : globSync(`${path}/**/*.test.ts`);
}

/** A file of `npm test` has long tests if it marks some as such, or reads a count that the soak raises. */
function hasLongTests(file: string): boolean {
  const marks = /\b(soak|soakGroup|inSoak)[(<]|process\.env\[['`]HOLDFAST_|\bcountOf\(/;
  return !isTestFile(file, false) || marks.test(readFileSync(file, 'utf8'));
}

function mistakesOfRow(cells: readonly string[]): string[] {
  if (cells.length !== HEADER.length) return [`it has ${cells.length} columns`];
  const [, short = [], long = []] = cells.map(namesIn);
  const runsInShort = (file: string): boolean => isTestFile(file, false);
  return [
    ...(short.length + long.length === 0 ? ['it names no test'] : []),
    ...short
      .filter((name) => !filesOf(name).some(runsInShort))
      .map((name) => `npm test does not run ${name}`),
    ...long.filter((name) => !filesOf(name).some(hasLongTests)).map((name) => `${name} has no long tests`),
  ];
}

function mistakesOf(markdown: string): string[] {
  const rows = markdown
    .split('\n')
    .filter((line) => line.startsWith('|') && !/^[|\s:-]+$/.test(line))
    .map((line) =>
      line
        .split(/(?<!\\)\|/)
        .slice(1, -1)
        .map((cell) => cell.trim()),
    )
    .filter((cells) => cells.join() !== HEADER.join());
  const [introduction = ''] = markdown.replaceAll(/\s+/g, ' ').split(' ## ');
  const isSomeOnlyInSoak = rows.some(([, short]) => short === '');
  return [
    ...rows.flatMap((cells) => mistakesOfRow(cells).map((mistake) => `${cells[0]}: ${mistake}`)),
    ...(introduction.includes(ONLY_IN_SOAK) === isSomeOnlyInSoak
      ? []
      : [`the introduction must ${isSomeOnlyInSoak ? '' : 'not '}say: ${ONLY_IN_SOAK}`]),
  ];
}

test('each guarantee names its tests in the column of the run that has them', () => {
  assert.deepEqual(mistakesOf(page), []);
});

test('a missing column, a test in the wrong column and a false introduction are caught', () => {
  const short = '`runner/lanes`';
  const long = '`cluster/cluster.soak`';
  for (const [markdown, mistake] of [
    [`| A | ${short} |`, /has 2 columns/],
    [`| A | ${long} | |`, /npm test does not run/],
    [`| A | ${short} | ${short} |`, /has no long tests/],
    ['| A | by hand | |', /names no test/],
    [`| A | | ${long} |`, /must say/],
    [`${ONLY_IN_SOAK}\n| A | ${short} | ${long} |`, /must not say/],
  ] as const)
    assert.match(mistakesOf(markdown).join('\n'), mistake);
});

test('a test that another page names exists', () => {
  const pages = globSync(['*.md', 'docs/**/*.md', 'test/cluster/*.md']);
  const wrong = pages.flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(/`([a-z-]+\/[\w/.-]+\.(?:test|soak)\.ts)`/g)]
      .filter(([, name = '']) => !existsSync(name))
      .map(([, name]) => `${file}: ${name}`),
  );
  assert.deepEqual(wrong, []);
});
