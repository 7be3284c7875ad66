/** Finds a build's Dockerfile and ignore file, and lists what the builder is given. */
import { existsSync, statSync, type Dirent } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import dockerignore from '@balena/dockerignore';
import { UserError } from '@holdfast/base';
import type { Build } from '@holdfast/spec';

/** A folder whose files may get into an image, with absolute paths. */
export interface ContextFolder {
  readonly context: string;
  readonly ignoreFile: string | undefined;
  /** Further lines for the ignore file. */
  readonly except?: readonly string[];
  /** A folder of `build.copy` has none of these. */
  readonly dockerfile?: string;
  readonly target?: string | undefined;
  readonly args?: Readonly<Record<string, string>>;
}

export interface BuildContext extends ContextFolder {
  readonly dockerfile: string;
  readonly target: string | undefined;
  readonly args: Readonly<Record<string, string>>;
}

/** @throws UserError when the context or the Dockerfile does not exist */
export function resolveContext(build: Build, folder: string): BuildContext {
  const context = resolve(folder, build.context);
  if (statSync(context, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UserError(`${context} is not a folder; correct build.context`);
  const names = build.dockerfile === undefined ? ['Dockerfile', 'Containerfile'] : [build.dockerfile];
  const dockerfile = names.map((name) => resolve(context, name)).find(isFile);
  if (dockerfile === undefined)
    throw new UserError(
      `there is no ${names.join(' or ')} in ${context}; write one, or set build.dockerfile`,
    );
  const ignoreFile = [`${dockerfile}.dockerignore`, join(context, '.dockerignore')].find(isFile);
  return { context, dockerfile, ignoreFile, target: build.target, args: build.args ?? {} };
}

/** A folder of `build.copy` that is also the context has the context's rules. @throws UserError when it does not exist */
export function copiedFolder(source: string, build: Build, folder: string): ContextFolder {
  const context = resolve(folder, source);
  if (build.from === undefined && context === resolve(folder, build.context))
    return resolveContext(build, folder);
  if (statSync(context, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UserError(`${context} is not a folder; correct build.copy`);
  return { context, ignoreFile: [join(context, '.dockerignore')].find(isFile) };
}

/** Returns every folder that a build reads. @throws UserError when one of them or the Dockerfile does not exist */
export function contextFolders(build: Build, folder: string): ContextFolder[] {
  return [
    ...(build.from === undefined ? [resolveContext(build, folder)] : []),
    ...Object.values(build.copy ?? {}).map(({ folder: source, except = [] }) => ({
      ...copiedFolder(source, build, folder),
      except,
    })),
  ];
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

export interface ContextEntry {
  /** It is relative to the context. */
  readonly path: string;
  readonly entry: Dirent;
}

/**
 * Lists what the ignore file lets through, in a fixed order. The content of `.git` is left out.
 * @param enters whether a folder's content is listed
 */
export async function* contextEntries(
  { context, ignoreFile, except = [] }: ContextFolder,
  enters: (folder: string) => boolean = () => true,
): AsyncGenerator<ContextEntry> {
  const written = ignoreFile === undefined ? '' : await readFile(ignoreFile, 'utf8');
  const rules = ignoreRules([written, ...except.map(ignoreLine)].join('\n'));
  async function* entriesIn(folder: string): AsyncGenerator<ContextEntry> {
    const entries = await readdir(join(context, folder), { withFileTypes: true });
    for (const entry of entries.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
      const isIncluded = !rules.ignores(path);
      if (isIncluded) yield { path, entry };
      if (
        entry.isDirectory() &&
        entry.name !== '.git' &&
        (isIncluded || rules.mayInclude(path)) &&
        enters(path)
      )
        yield* entriesIn(path);
    }
  }
  yield* entriesIn('');
}

interface IgnoreRules {
  ignores(path: string): boolean;
  /** Whether an exception could match something inside this ignored folder. */
  mayInclude(folder: string): boolean;
}

export function ignoreRules(text: string): IgnoreRules {
  // Trimming also removes a byte order mark and carriage returns.
  const lines = text.split('\n').map((line) => line.trim());
  const matcher = (dockerignore as unknown as typeof dockerignore.default)({ ignorecase: false }).add(lines);
  const exceptions = lines
    .filter((line) => line.startsWith('!'))
    .map((line) => line.replace(/^!\s*(\.?\/)*/, ''));
  return {
    ignores: (path) => matcher.ignores(path),
    mayInclude: (folder) =>
      exceptions.some((pattern) => {
        const [literal = ''] = pattern.split(/[*?[\\]/);
        return literal.startsWith(`${folder}/`) || (literal !== pattern && folder.startsWith(literal));
      }),
  };
}

/** Returns a line of an ignore file that matches the path. Builders disagree about escapes, so `?` stands for a special character. */
export function ignoreLine(path: string): string {
  return path.replaceAll(/^[#!]|[^\w./@=~\-\u0080-\uFFFF]/g, '?');
}
