/** Inspects a folder for `init`: its entries, those one level below, and its `package.json` files. */
import type { Dirent } from 'node:fs';
import { glob, readdir, readFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import * as z from 'zod';
import { OperationError, UserError } from '@holdfast/base';
import { fileText, isMissing } from '@holdfast/base/files';
import type { FolderFacts, PackageFacts, ProgramFacts } from './folder-facts.ts';
import { FRAMEWORK_FILES } from './recognise-framework.ts';

/** Folders whose subfolders may be services. */
const CONTAINERS: readonly string[] = ['apps', 'services'];

/** The usual locations of migrations, the most likely first. */
const MIGRATION_FOLDERS: readonly string[] = [
  'migrations',
  'db/migrations',
  'database/migrations',
  'db/migration',
  'sql',
  'src/main/resources/db/migration',
];

const packageSchema = z.object({
  name: z.string().optional().catch(undefined),
  main: z.string().optional().catch(undefined),
  scripts: z.record(z.string(), z.string()).catch({}),
  dependencies: z.record(z.string(), z.unknown()).catch({}),
});

/** @throws UserError if a `package.json` is invalid, or OperationError if a folder cannot be read */
export async function inspectFolder(folder: string): Promise<FolderFacts> {
  const root = resolve(folder);
  const folders = await foldersIn(root, '');
  const nested = await Promise.all(
    CONTAINERS.filter((name) => folders.includes(name)).map((name) => foldersIn(root, name)),
  );
  const subfolders = await Promise.all(
    [...folders, ...nested.flat()].map(async (path) => ({
      path,
      ...(await inspectProgram(join(root, path))),
    })),
  );
  return {
    folderName: basename(root),
    ...(await inspectProgram(root)),
    subfolders,
    texts: await textsIn(root),
    ...((await hasScheduledMethods(root)) ? { hasScheduledMethods: true } : {}),
    migrationFolders: await migrationFoldersIn(root),
  };
}

/** Longer files are truncated. */
const MOST_CHARACTERS = 200_000;

async function textsIn(root: string): Promise<Record<string, string>> {
  const names = (await list(root)).filter(
    (entry) => entry.isFile() && (FRAMEWORK_FILES.includes(entry.name) || entry.name.endsWith('.csproj')),
  );
  const read = names.map(async ({ name }) => {
    const text = fileText(await readFile(join(root, name))) ?? '';
    return [name, text.slice(0, MOST_CHARACTERS)] as const;
  });
  return Object.fromEntries(await Promise.all(read));
}

async function hasScheduledMethods(root: string): Promise<boolean> {
  for await (const entry of glob('src/main/**/*.{java,kt}', { cwd: root, withFileTypes: true })) {
    if (
      entry.isFile() &&
      /^\s*@Scheduled\b/m.test(await readFile(resolve(root, entry.parentPath, entry.name), 'utf8'))
    )
      return true;
  }
  return false;
}

async function foldersIn(root: string, path: string): Promise<string[]> {
  const entries = await list(join(root, path));
  return entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith('.') && entry.name !== 'node_modules')
    .map(({ name }) => (path === '' ? name : `${path}/${name}`))
    .toSorted();
}

async function inspectProgram(folder: string): Promise<ProgramFacts> {
  const files = (await list(folder)).filter((entry) => entry.isFile()).map(({ name }) => name);
  if (!files.includes('package.json')) return { files };
  return { files, package: await readPackage(join(folder, 'package.json')) };
}

async function readPackage(file: string): Promise<PackageFacts> {
  const { name, main, scripts, dependencies } = packageSchema.parse(await readJson(file));
  return {
    ...(name === undefined ? {} : { name }),
    ...(main === undefined ? {} : { main }),
    scripts,
    dependencies: Object.keys(dependencies),
  };
}

async function readJson(file: string): Promise<object> {
  try {
    const content: unknown = JSON.parse(await readFile(file, 'utf8'));
    if (typeof content === 'object' && content !== null) return content;
  } catch (cause) {
    throw new UserError(`${file} cannot be read as JSON. Correct it first.`, { cause });
  }
  throw new UserError(`${file} is not a JSON object. Correct it first.`);
}

async function migrationFoldersIn(root: string): Promise<string[]> {
  const found = await Promise.all(
    MIGRATION_FOLDERS.map(async (path) => {
      const files = glob('**/V[0-9]*__*.sql', { cwd: join(root, path) });
      return (await files.next()).done === true ? [] : [path];
    }),
  );
  return found.flat();
}

/** Returns the entries of a folder, or none if it does not exist. */
async function list(folder: string): Promise<Dirent[]> {
  try {
    return await readdir(folder, { withFileTypes: true });
  } catch (error) {
    if (isMissing(error)) return [];
    throw new OperationError(`The folder ${folder} cannot be read.`, { cause: error });
  }
}
