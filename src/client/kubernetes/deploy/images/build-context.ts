/** Computes an image's tag from everything that goes into its build, so that an unchanged image is never built twice. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, statSync } from 'node:fs';
import { readdir, readFile, readlink, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import dockerignore from '@balena/dockerignore';
import type { Build } from '../../../../app/service-model.ts';
import { UserError } from '../../../../base/errors.ts';

/** A build with absolute paths. */
export interface BuildInput {
  readonly context: string;
  readonly dockerfile: string;
  readonly ignoreFile: string | undefined;
  readonly target: string | undefined;
  readonly args: Readonly<Record<string, string>>;
  /** Such as `linux/amd64`. */
  readonly platform: string;
}

export const TAG_LENGTH = 20;

/** @throws UserError when the context or the Dockerfile does not exist */
export function resolveBuild(build: Build, folder: string, platform: string): BuildInput {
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
  return { context, dockerfile, ignoreFile, target: build.target, args: build.args ?? {}, platform };
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

/** It depends on names, contents and the executable bit, and not on times or on where the folder is. */
export async function contentTag(input: BuildInput): Promise<string> {
  const { context, dockerfile, ignoreFile, target, args, platform } = input;
  const settings = [await digestOf(dockerfile), target, Object.entries(args).toSorted(byName), platform];
  const hash = createHash('sha256').update(JSON.stringify(settings));
  const rules = ignoreRules(ignoreFile === undefined ? '' : await readFile(ignoreFile, 'utf8'));
  for await (const entry of entriesIn(context, '', rules)) {
    const [path = ''] = entry;
    if (basename(path) === '.holdfast')
      throw new UserError(
        `${join(context, path)} holds passwords and data, and could end up in the image; ` +
          `add the line **/.holdfast to ${ignoreFile ?? join(context, '.dockerignore')}`,
      );
    hash.update(JSON.stringify(entry));
  }
  return hash.digest('hex').slice(0, TAG_LENGTH);
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

interface IgnoreRules {
  ignores(path: string): boolean;
  /** Whether an exception could match something inside this ignored folder. */
  mayInclude(folder: string): boolean;
}

function ignoreRules(text: string): IgnoreRules {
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

/** Git rewrites its own files even when nothing has changed, so `.git` is left out. */
async function* entriesIn(context: string, folder: string, rules: IgnoreRules): AsyncGenerator<string[]> {
  const entries = await readdir(join(context, folder), { withFileTypes: true });
  for (const entry of entries
    .filter(({ name }) => name !== '.git')
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
    const isIncluded = !rules.ignores(path);
    if (isIncluded) yield [path, await describe(join(context, path), entry.isSymbolicLink())];
    if (entry.isDirectory() && (isIncluded || rules.mayInclude(path))) yield* entriesIn(context, path, rules);
  }
}

async function describe(path: string, isLink: boolean): Promise<string> {
  if (isLink) return `link ${await readlink(path)}`;
  const found = await stat(path);
  if (!found.isFile()) return found.isDirectory() ? 'folder' : 'special';
  return `${(found.mode & 0o100) === 0 ? 'file' : 'program'} ${await digestOf(path)}`;
}

async function digestOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}
