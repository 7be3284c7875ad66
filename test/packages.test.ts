/** Checks the layout of the packages, as docs/architecture.md describes it. The linter checks each single import. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { importMistake } from '../scripts/import-rules.ts';
import { isProductFile, ROOT, workspaceOf, WORKSPACES } from '../scripts/packages.ts';
import { filesNamedIn } from './runner/test-code.ts';

const LIBRARIES = [
  'sessions',
  'router',
  'mariadb',
  'sql-proxy',
  'mariadb-ha',
  'migrator',
  'ledger',
  'backup',
];

const sources = new Map(
  globSync('{packages,e2e,test,bench,scripts}/**/*.{ts,tsx}', { exclude: ['**/node_modules/**'] }).map(
    (file) => [file, readFileSync(file, 'utf8')],
  ),
);

/** Returns the nodes of one cycle, or none. */
function cycleIn(edges: ReadonlyMap<string, readonly string[]>): string[] {
  const clear = new Set<string>();
  const walk = (nodes: Iterable<string>, way: readonly string[]): string[] => {
    for (const node of nodes) {
      if (way.includes(node)) return way.slice(way.indexOf(node));
      if (clear.has(node)) continue;
      const cycle = walk(edges.get(node) ?? [], [...way, node]);
      if (cycle.length > 0) return cycle;
      clear.add(node);
    }
    return [];
  };
  return walk(edges.keys(), []);
}

function importsOf(texts: Iterable<readonly [string, string]>): Map<string, string[]> {
  return new Map([...texts].map(([file, text]) => [file, filesNamedIn(file, text)]));
}

function ownDependencies(name: string): string[] {
  const workspace = WORKSPACES.find(({ folder }) => folder === `packages/${name}`);
  assert.ok(workspace, name);
  return workspace.dependencies.flatMap((one) => /^@holdfast\/(.*)/.exec(one)?.[1] ?? []);
}

test('no package and no source file is part of a cycle, also through a lazy import', () => {
  assert.deepEqual(cycleIn(new Map(WORKSPACES.map(({ name, dependencies }) => [name, dependencies]))), []);
  assert.deepEqual(cycleIn(importsOf([...sources].filter(([file]) => isProductFile(file)))), []);

  const broken = importsOf([
    ['a.ts', "await import('./b/b.ts');"],
    ['b/b.ts', "import type { A } from '../a.ts';"],
  ]);
  assert.deepEqual(cycleIn(broken), ['a.ts', 'b/b.ts']);
});

test('libraries know nothing of holdfast.yaml or a platform, and the platforms nothing of each other', () => {
  for (const library of LIBRARIES) {
    const others = ownDependencies(library).filter((name) => name !== 'base' && !LIBRARIES.includes(name));
    assert.deepEqual(others, [], library);
  }
  for (const name of ['spec', 'init', 'engine', 'client', 'dashboard', 'machine', 'kubernetes']) {
    const platforms = ownDependencies(name).filter((one) => ['machine', 'kubernetes', 'kube'].includes(one));
    assert.deepEqual(platforms, name === 'kubernetes' ? ['kube'] : [], name);
  }
});

test('each package has a README that names its entry points', () => {
  for (const { name, folder, exports } of WORKSPACES) {
    assert.ok(existsSync(`${folder}/README.md`), `${folder} has no README.md`);
    const readme = readFileSync(`${folder}/README.md`, 'utf8');
    const entryPoints = Object.keys(exports).filter((path) => !/testing|\*/.test(path));
    const missing = entryPoints.filter((path) => !readme.includes(`\`${name}${path.slice(1)}\``));
    assert.deepEqual(missing, [], folder);
  }
});

test('each dependency of a package is used', () => {
  for (const workspace of WORKSPACES) {
    const own = [...sources].filter(([file]) => workspaceOf(file) === workspace);
    const isUsedIn = (files: typeof own, name: string): boolean =>
      files.some(([, text]) => new RegExp(`'${name.replace('@types/', '')}['/]`).test(text));
    const product = own.filter(([file]) => isProductFile(file));
    const unused = [
      ...workspace.dependencies.filter((name) => !isUsedIn(product, name)),
      ...workspace.devDependencies.filter((name) => !isUsedIn(own, name)),
    ];
    assert.deepEqual(unused, [], workspace.name);
  }
});

/** Returns the names in each `{ … }` list of a text, with the module that they come from. */
function namedImports(text: string, side: 'original' | 'alias'): { name: string; from: string }[] {
  const lists = text.matchAll(/\{([^{}]*)\} (?:from |= await import\()'([^']+)'/g);
  const members = text.matchAll(/import\('([^']+)'\)\)+\.(\w+)/g);
  return [
    ...[...lists].flatMap(([, list = '', from = '']) =>
      [...list.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g)].map(([, name = '', alias = name]) => ({
        name: side === 'alias' ? alias : name,
        from,
      })),
    ),
    ...[...members].map(([, from = '', name = '']) => ({ name, from })),
  ];
}

test('an entry point exports only what another package uses', () => {
  const used = new Set<string>();
  for (const [file, text] of sources) {
    // What only tests need belongs in the entry point `testing`.
    for (const { name, from } of namedImports(text, 'original'))
      if (isProductFile(file) || from.endsWith('/testing')) used.add(`${from}: ${name}`);
  }
  const exported = WORKSPACES.flatMap(({ name: owner, folder, exports }) =>
    Object.entries(exports)
      .filter(([path]) => !path.includes('testing/'))
      .flatMap(([path, file]) =>
        namedImports(sources.get(join(folder, file)) ?? '', 'alias').map(
          ({ name }) => `${owner}${path.slice(1)}: ${name}`,
        ),
      ),
  );
  assert.ok(exported.includes('@holdfast/base: UserError'));
  assert.deepEqual(
    exported.filter((name) => !used.has(name)),
    [],
  );
});

test('an import past an entry point, of an undeclared package or of test code is refused', () => {
  const source = 'packages/router/src/a.ts';
  const unitTest = 'packages/router/src/a.test.ts';
  for (const [file, specifier, mistake] of [
    [source, '../../base/src/errors.ts', /entry points/],
    ['bench/a.ts', '../packages/base/src/errors.ts', /entry points/],
    [source, '@holdfast/spec', /to dependencies/],
    [source, '@holdfast/base/testing', /there for tests/],
    [source, '../test/haproxy.ts', /must not import tests/],
    [unitTest, 'left-pad', /to devDependencies/],
    [source, '@holdfast/base/files', /^allowed$/],
    [unitTest, 'fast-check', /^allowed$/],
  ] as const)
    assert.match(importMistake(file, specifier) ?? 'allowed', mistake, specifier);
});

test("the linter applies the project's own rules", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'holdfast-lint-'));
  const rules = {
    'holdfast/package-imports': 'error',
    'holdfast/one-assignment': 'error',
    'holdfast/no-hidden-statement': 'error',
  };
  const config = {
    categories: { correctness: 'off' },
    jsPlugins: [join(ROOT, 'scripts/lint-rules.ts')],
    rules,
  };
  writeFileSync(join(folder.path, '.oxlintrc.json'), JSON.stringify(config));
  const lines = [
    `import '${relative(folder.path, ROOT)}/packages/base/src/errors.ts';`,
    'let [a, b] = [1, 2];',
    '[a, b] = [b, a];',
    'void (a && b);',
    'const [first] = [...new Set([a])];',
  ];
  writeFileSync(join(folder.path, 'a.ts'), lines.join('\n'));
  const options = { cwd: folder.path, encoding: 'utf8' } as const;
  const { stdout } = spawnSync(join(ROOT, 'node_modules/.bin/oxlint'), ['--format=unix'], options);
  assert.deepEqual(stdout.match(/^a\.ts:\d+/gm)?.toSorted(), ['a.ts:1', 'a.ts:2', 'a.ts:3', 'a.ts:4']);
});
