/** The linter finds import cycles, but not those that a lazy `import()` closes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

/**
 * @param sources the texts by their paths
 * @returns the files of one cycle, or none
 */
function circleIn(sources: ReadonlyMap<string, string>): string[] {
  const clear = new Set<string>();
  const walk = (files: Iterable<string>, way: readonly string[]): string[] => {
    for (const file of files) {
      if (way.includes(file)) return way.slice(way.indexOf(file));
      if (clear.has(file)) continue;
      const imports = (sources.get(file) ?? '').matchAll(/(?:from |import\(\s*)'(\.[^']+)'/g);
      const circle = walk(
        [...imports].map(([, path = '']) => join(dirname(file), path)),
        [...way, file],
      );
      if (circle.length > 0) return circle;
      clear.add(file);
    }
    return [];
  };
  return walk(sources.keys(), []);
}

test('no source file is part of an import cycle', () => {
  const files = globSync('src/**/*.ts');
  assert.ok(files.includes('packages/cli/src/program.ts'));
  assert.deepEqual(circleIn(new Map(files.map((file) => [file, readFileSync(file, 'utf8')]))), []);
});

test('a cycle through a type import and a lazy import is found', () => {
  const sources = new Map([
    ['a.ts', "await import('./b/b.ts');"],
    ['b/b.ts', "import type { A } from '../a.ts';"],
  ]);
  assert.deepEqual(circleIn(sources), ['a.ts', 'b/b.ts']);
});
