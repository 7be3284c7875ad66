/** Decides whether a file may import something. `exports` in each package.json refuses the rest. */
import { isBuiltin } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { isProductFile, packageNameOf, ROOT, workspaceOf } from './packages.ts';

/**
 * @param file relative to the repository
 * @returns what is wrong with the import, if anything
 */
export function importMistake(file: string, specifier: string): string | undefined {
  if (isBuiltin(specifier)) return undefined;
  return specifier.startsWith('.') ? pathMistake(file, specifier) : packageMistake(file, specifier);
}

function pathMistake(file: string, specifier: string): string | undefined {
  const imported = relative(ROOT, join(ROOT, dirname(file), specifier));
  const owner = workspaceOf(imported);
  if (owner?.folder.startsWith('packages/') && owner !== workspaceOf(file))
    return `Import ${owner.name} through one of the entry points in its package.json.`;
  if (isProductFile(file) && !isProductFile(imported)) return 'The program must not import tests or scripts.';
  return undefined;
}

function packageMistake(file: string, specifier: string): string | undefined {
  const workspace = workspaceOf(file);
  if (workspace === undefined) return undefined;
  const name = packageNameOf(specifier);
  const manifest = `${workspace.folder}/package.json`;
  if (!isProductFile(file)) {
    const declared = [...workspace.dependencies, ...workspace.devDependencies];
    return declared.includes(name) ? undefined : `Add ${name} to devDependencies in ${manifest}.`;
  }
  if (/^@holdfast\/(.*\/)?testing(\/|$)/.test(specifier))
    return 'The program must not import what is there for tests.';
  return workspace.dependencies.includes(name) ? undefined : `Add ${name} to dependencies in ${manifest}.`;
}
