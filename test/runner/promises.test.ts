/**
 * Checks that the docs and docs/internals/guarantees.md name only test files that exist, and all of them, and that
 * docs/internals/guarantees.md says truly where each of them runs.
 */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { isInGate } from './gate/select.ts';
import { isTestFile, needOf, testFiles } from './test-files.ts';

const page = readFileSync('docs/internals/guarantees.md', 'utf8');
/** Tests are named like `machine/test/kill` or `e2e/machine/site/faults.soak`. */
const namesIn = (text: string): string[] =>
  [...text.matchAll(/`([a-z][a-z0-9-]*\/[a-z0-9/.-]+)`/g)].map(([, name = '']) => name);
const named = new Set(namesIn(page));

test('every test against servers is listed with its guarantee', () => {
  const listed = new Set([...named].flatMap(filesOf));
  const missing = testFiles(true).filter(
    (file) => !file.startsWith('test/') && needOf(file) !== 'packages' && !listed.has(file),
  );
  assert.deepEqual(missing, []);
});

test('every listed test exists', () => {
  const missing = [...named].filter((name) => filesOf(name).length === 0 && !existsSync(pathOf(name)));
  assert.deepEqual(missing, []);
});

const HEADER = ['Guarantee', '`npm test`', 'Also in the soak'];
/** The introduction must have this sentence exactly when it is true. */
const ONLY_IN_SOAK = 'A guarantee whose `npm test` column is empty is checked only in the soak.';

function pathOf(name: string): string {
  return /^(e2e|test|examples|docs|bench)\//.test(name) ? name : `packages/${name}`;
}

/** Returns the test files that a name stands for. It may be that of a folder. */
function filesOf(name: string): string[] {
  const path = pathOf(name);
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
    ...([...short, ...long].flatMap(filesOf).some(isInGate) ? [] : ['it names no test of the gate']),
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
  const short = '`test/runner/lanes`';
  const long = '`e2e/machine/site/faults.soak`';
  for (const [markdown, mistake] of [
    [`| A | ${short} |`, /has 2 columns/],
    [`| A | ${long} | |`, /npm test does not run/],
    [`| A | ${short} | ${short} |`, /has no long tests/],
    ['| A | by hand | |', /names no test/],
    ['| A | | `init/test/differential.soak` |', /names no test of the gate/],
    [`| A | | ${long} |`, /must say/],
    [`${ONLY_IN_SOAK}\n| A | ${short} | ${long} |`, /must not say/],
  ] as const)
    assert.match(mistakesOf(markdown).join('\n'), mistake);
});

test('a test that another page names exists', () => {
  const pages = globSync(['*.md', 'docs/**/*.md', 'test/cluster/*.md', '{packages,e2e}/*/{,docs/}*.md']);
  const wrong = pages.flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(/`([\w-]+\/[\w/.-]+\.(?:test|soak)\.ts)`/g)]
      .filter(([, name = '']) => !existsSync(name) && !existsSync(join(dirname(file), name)))
      .map(([, name]) => `${file}: ${name}`),
  );
  assert.deepEqual(wrong, []);
});
