/**
 * Finds values in `.env` files that Holdfast's database variables hide. Loaders such as dotenv, Node's `--env-file` and Laravel
 * leave a variable alone that is already set. Only names leave this file, never values.
 */
import { readdir, readFile, stat } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { implicitParts } from './database-variables.ts';
import type { App, Service } from './model.ts';

/** `.env`, `.env.local` and `.env.production`, but not the templates and the files for tests. */
const LOADED = /^\.env(?!.*\.(?:example|sample|template|dist|test|testing)\b)(?:\..+)?$/;

/** Returns one warning for each affected service. `folder` is the folder of `holdfast.yaml`. */
export async function dotenvClashes(app: App, folder: string): Promise<string[]> {
  const warnings: string[] = [];
  for (const service of app.services) {
    const parts = implicitParts(app, service);
    const clashes: string[] = [];
    for (const file of parts.length === 0 ? [] : await dotenvFiles(service, folder)) {
      const text = await textOf(file);
      const names = parts.filter((name) => new RegExp(`^\\s*(?:export\\s+)?${name}\\s*[=:]`, 'm').test(text));
      if (names.length > 0) clashes.push(`${names.join(', ')} in ${relative(folder, file)}`);
    }
    if (clashes.length > 0)
      warnings.push(
        `${service.name}: Holdfast's own database variables hide ${clashes.join(' and ')}. To use the file's values, set ` +
          `services.${service.name}.databaseVariables: url. To keep Holdfast's and silence this warning, set it to all.`,
      );
  }
  return warnings;
}

/**
 * Returns the `.env` files in the application's folder and in folders that the command mentions, and the files that it
 * names.
 */
async function dotenvFiles({ run = '' }: Service, folder: string): Promise<string[]> {
  const paths = run.split(/[\s=;&|'"()]+/).map((word) => resolve(folder, word));
  const inside = paths
    .flatMap((path) => [path, dirname(path)])
    .filter((path) => path.startsWith(`${folder}/`));
  const folders = [...new Set([folder, ...inside])];
  const files = new Set<string>();
  for (const place of folders)
    for (const name of (await readdir(place).catch((): string[] => [])).toSorted())
      if (LOADED.test(name)) files.add(join(place, name));
  const options = [
    ...run.matchAll(/(?:--env-file[\w-]*|dotenv_config_path|dotenv\s+-[ef])[=\s]+['"]?([^\s'";&|]+)/gi),
  ];
  for (const [, named = ''] of options) for (const place of folders) files.add(resolve(place, named));
  // A file that the shell sources overrides the environment.
  const sourced = [...run.matchAll(/(?:^|[;&|(])\s*(?:\.|source)\s+([^\s;&|]+)/g)].map(([, named = '']) =>
    basename(named),
  );
  return [...files].filter((file) => !sourced.includes(basename(file)));
}

/**
 * Returns an empty string for anything but a readable file. Password managers mount `.env` as a named pipe, which would
 * block.
 */
async function textOf(file: string): Promise<string> {
  try {
    return (await stat(file)).isFile() ? await readFile(file, 'utf8') : '';
  } catch {
    return '';
  }
}
