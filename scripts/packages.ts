/** Reads the workspaces in `packages/` and `e2e/`. The linter, the test runner and the checks of the layout all go by these. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface Workspace {
  /** Such as `@holdfast/router`. */
  readonly name: string;
  /** Relative to the repository, such as `packages/router`. */
  readonly folder: string;
  readonly exports: Readonly<Record<string, string>>;
  /** What its sources import. */
  readonly dependencies: readonly string[];
  /** What only its tests import or run. */
  readonly devDependencies: readonly string[];
}

interface Manifest {
  readonly name: string;
  readonly exports?: Record<string, string>;
  readonly dependencies?: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
}

export const ROOT: string = dirname(import.meta.dirname);

export const WORKSPACES: readonly Workspace[] = globSync('{packages,e2e}/*/package.json', { cwd: ROOT })
  .toSorted()
  .map((file) => {
    const manifest = JSON.parse(readFileSync(join(ROOT, file), 'utf8')) as Manifest;
    return {
      name: manifest.name,
      folder: dirname(file),
      exports: manifest.exports ?? {},
      dependencies: Object.keys(manifest.dependencies ?? {}),
      devDependencies: Object.keys(manifest.devDependencies ?? {}),
    };
  });

/** @param file relative to the repository */
export function workspaceOf(file: string): Workspace | undefined {
  return WORKSPACES.find(({ folder }) => file.startsWith(`${folder}/`));
}

/** Returns whether a file is part of the program, and not of its tests. */
export function isProductFile(file: string): boolean {
  return /^packages\/(?!testing\/)[^/]+\/(src|exports)\//.test(file) && !file.endsWith('.test.ts');
}

/** Returns the package that an import names, such as `zod` or `@holdfast/base`. */
export function packageNameOf(specifier: string): string {
  return specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
}
