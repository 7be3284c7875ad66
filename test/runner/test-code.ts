/** Follows a test file to the helpers that it imports or starts. Paths are relative to the repository. */
import { dirname, join } from 'node:path';
import { isProductFile, packageNameOf, WORKSPACES } from '../../scripts/packages.ts';

/** Returns the text of a file, which is empty if there is none. */
export type Read = (file: string) => string;

/** Returns the files that a text names by a relative path, or by an entry point of a workspace. */
export function filesNamedIn(file: string, text: string): string[] {
  const paths = [...text.matchAll(/'(\.\.?\/[\w./-]+\.[cm]?[jt]sx?)'/g)];
  const entryPoints = [...text.matchAll(/'(@holdfast\/[\w./-]+)'/g)];
  return [
    ...paths.map(([, path = '']) => join(dirname(file), path)),
    ...entryPoints.flatMap(([, specifier = '']) => fileOfEntryPoint(specifier) ?? []),
  ];
}

function fileOfEntryPoint(specifier: string): string | undefined {
  const name = packageNameOf(specifier);
  const workspace = WORKSPACES.find((one) => one.name === name);
  const subpath = specifier.slice(name.length);
  const path = workspace?.exports[`.${subpath}`] ?? workspace?.exports['./*']?.replace('*', subpath.slice(1));
  return workspace === undefined || path === undefined ? undefined : join(workspace.folder, path);
}

export interface TestCode {
  /** The tests and their helpers, at any depth. */
  readonly files: ReadonlySet<string>;
  /** The program's files that those import directly. */
  readonly imported: ReadonlySet<string>;
  readonly text: string;
}

export function testCodeOf(tests: readonly string[], read: Read): TestCode {
  const files = new Set(tests);
  const imported = new Set<string>();
  for (const file of files)
    for (const named of filesNamedIn(file, read(file))) (isProductFile(named) ? imported : files).add(named);
  return { files, imported, text: [...files].map(read).join('\n') };
}
