/** Checks a build's context, and computes the image's tag from all that goes into it, so that an unchanged image is never built twice. */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync } from 'node:fs';
import { readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '@holdfast/base';
import {
  contextEntries,
  privateFiles,
  resolveContext,
  type BuildContext,
  type ContextFolder,
} from '@holdfast/init/build-context';
import type { Build } from '@holdfast/spec';

export interface BuildInput extends BuildContext {
  /** Such as `linux/amd64`. */
  readonly platform: string;
  /** Further folders, by the name that `COPY --from` uses. */
  readonly contexts?: Readonly<Record<string, string>>;
}

export interface ImageSource {
  readonly tag: string;
  /** Calls `build` while the build context exists. */
  withInput(build: (input: BuildInput) => Promise<void>): Promise<void>;
}

export const TAG_LENGTH = 20;

/** @throws UserError when the context or the Dockerfile does not exist */
export function resolveBuild(build: Build, folder: string, platform: string): BuildInput {
  return { ...resolveContext(build, folder), platform };
}

/**
 * The files are not left out silently, because an application that reads its `.env` from the image would then run without it.
 * @param secrets the absolute paths of the project's env files and secrets
 * @throws UserError that lists what the image would give away, and the lines that keep it out
 */
export async function refusePrivateFiles(input: ContextFolder, secrets: ReadonlySet<string>): Promise<void> {
  const found = await privateFiles(input, secrets);
  if (found.length === 0) return;
  const { context, ignoreFile } = input;
  const lines = [...new Set(found.map(({ line }) => line))];
  const file = ignoreFile ?? join(context, '.dockerignore');
  const isReplacing = ignoreFile === undefined && existsSync(join(context, '.containerignore'));
  throw new UserError(
    [
      `anyone who can pull the image could read these files of ${context}:`,
      ...found.map(({ path, kind }) => `  ${path} is ${kind}`),
      ...(isReplacing ? ['Docker does not read .containerignore, so first rename it to .dockerignore.'] : []),
      `To keep them out, add the line${lines.length > 1 ? 's' : ''} ${lines.join(', ')} to ${file}`,
      'If the image needs one, give it a COPY instruction of its own. For variables, use envFrom instead.',
    ].join('\n'),
  );
}

/** It depends on names, contents and the executable bit, and not on times or on where the folder is. */
export async function contentTag(input: ContextFolder & { readonly platform: string }): Promise<string> {
  const { context, dockerfile, target, args = {}, platform } = input;
  const settings = [
    dockerfile && (await digestOf(dockerfile)),
    target,
    Object.entries(args).toSorted(byName),
    platform,
  ];
  const hash = createHash('sha256').update(JSON.stringify(settings));
  // Git rewrites its own files even when nothing has changed.
  for await (const { path, entry } of contextEntries(input))
    if (entry.name !== '.git')
      hash.update(JSON.stringify([path, await describe(join(context, path), entry.isSymbolicLink())]));
  return hash.digest('hex').slice(0, TAG_LENGTH);
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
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
