/** Decides which of the repository's files a test file exercises. Paths are relative to the repository. Pure. */
import { basename, dirname, join } from 'node:path';
import { isTestFile, needOf } from '../test-files.ts';

/** Returns the text of a file, which is empty if there is none. */
export type Read = (file: string) => string;

/** What a test gets by running the program. */
const PROGRAM = /^(bin\/|src\/|scripts\/bundle\.js|package(-lock)?\.json)/;
const KUBERNETES =
  /^(src\/(kube|(platform|client)\/kubernetes|daemon\/operator)|charts|images|test\/cluster)\//;

/** The program loads these only for their own commands, so only a test that speaks of one exercises it. */
const ON_DEMAND: readonly (readonly [code: RegExp, word: RegExp])[] = [
  [/^src\/dashboard\//, /dashboard/i],
  [/^src\/app\/init\//, /\binit\b/],
  [/^src\/(capacity|drill|load)\//, /capacity|drill/i],
];
const MACHINE = /^src\/((platform|client|controller)\/machine|daemon\/local)\//;

const knownImports = new WeakMap<Read, Map<string, string[]>>();

/** Nearly every test leads to the same thousand files, so each is searched once. */
function importsOf(file: string, read: Read): string[] {
  const known = knownImports.get(read) ?? new Map<string, string[]>();
  const imports =
    known.get(file) ??
    [...read(file).matchAll(/'(\.\.?\/[\w./-]+\.[cm]?[jt]sx?)'/g)].map(([, path = '']) =>
      join(dirname(file), path),
    );
  knownImports.set(read, known.set(file, imports));
  return imports;
}

/** Returns the test files with what they import or start from `within`, at any depth. */
export function withImports(tests: readonly string[], read: Read, within = ''): Set<string> {
  const found = new Set(tests);
  for (const file of found)
    for (const imported of importsOf(file, read)) if (imported.startsWith(within)) found.add(imported);
  return found;
}

/** Returns whether a file can change the test's result. In doubt it can. Other tests, and pages that it does not name, cannot. */
export function inputsOf(test: string, read: Read): (file: string) => boolean {
  const imported = withImports([test], read);
  const helpers = [...withImports([test], read, 'test/')];
  const text = helpers.map(read).join('\n');
  const runs = programInputs(
    test,
    helpers
      .filter((file) => !file.includes('/support/'))
      .map(read)
      .join('\n'),
  );
  const folders = ['packages/testing/fixtures/', ...helpers.map((file) => file.split('/', 2).join('/'))];
  return (file) => {
    if (imported.has(file) || isTestFile(file, true)) return imported.has(file);
    if (file.endsWith('.md')) return [`${file}'`, `'${basename(file)}'`].some((name) => text.includes(name));
    if (file.startsWith('examples/')) return needOf(test) === 'cluster' || text.includes('examples');
    const isData = file.includes('/fixtures/') || !file.endsWith('.ts');
    return runs(file) || text.includes(file) || (isData && folders.some((folder) => file.startsWith(folder)));
  };
}

/** @param text that of the test, and of the helpers that are particular to it */
function programInputs(test: string, text: string): (file: string) => boolean {
  const need = needOf(test);
  if (need === 'packages' || test.includes('/simulation/')) return (file) => file.startsWith('package');
  const unused = ON_DEMAND.filter(([, word]) => !word.test(text)).map(([code]) => code);
  if (need !== 'programs' && !/machine/i.test(text)) unused.push(MACHINE);
  return (file) =>
    KUBERNETES.test(file)
      ? need !== 'programs'
      : PROGRAM.test(file) && !unused.some((code) => code.test(file));
}
