/** Decides what `init` adds to the ignore file of each build context. */
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { orUndefined, UserError } from '@holdfast/base';
import { unlessMissing } from '@holdfast/base/files';
import { APP_FILE_NAME, type Build } from '@holdfast/spec';
import { contextFolders, ignoreLine, type ContextFolder } from './context-entries.ts';
import { namedSecrets } from './named-secrets.ts';
import { namedByDockerfile, privateFiles, STATE_LINE } from './private-files.ts';

/**
 * Returns the lines that each ignore file lacks, by its path relative to `folder`. The file may not exist yet. Contexts outside the
 * folder, and builds without a Dockerfile, are left alone.
 */
export async function missingIgnoreLines(
  folder: string,
  builds: readonly Build[],
): Promise<Map<string, string[]>> {
  const secrets = await namedSecrets(folder);
  const byFile = Map.groupBy(
    builds.flatMap((build) => orUndefined(() => contextFolders(build, folder), UserError) ?? []),
    ({ context, ignoreFile }) => relative(folder, ignoreFile ?? join(context, '.dockerignore')),
  );
  const missing = new Map<string, string[]>();
  for (const [file, sharing] of byFile) {
    const lines = isInside(file) ? await linesFor(folder, sharing, secrets) : [];
    if (lines.length > 0) missing.set(file, lines);
  }
  return missing;
}

function isInside(path: string): boolean {
  return !path.startsWith('../');
}

/** @param builds those that share one ignore file. Each would fail without a file that it names. */
async function linesFor(
  folder: string,
  builds: readonly ContextFolder[],
  secrets: ReadonlySet<string>,
): Promise<string[]> {
  const named = (await Promise.all(builds.map(namedByDockerfile))).flatMap((paths) => [...paths]);
  const lines: string[] = [];
  for (const build of builds) {
    const { context, ignoreFile } = build;
    const found = (await privateFiles(build, secrets)).filter(({ path }) => !named.includes(path));
    const usual = [join(folder, APP_FILE_NAME), join(context, '.env'), ...secrets]
      .map((path) => relative(context, path))
      .filter((path) => isInside(path) && !named.includes(path))
      .map(ignoreLine);
    // Podman and Buildah read `.containerignore` only while they are given no other file.
    const present = await linesIn(ignoreFile ?? join(context, '.containerignore'));
    const forNew = ignoreFile === undefined ? [...present, STATE_LINE, ...usual] : [];
    const state = ignoreFile === undefined || present.includes(STATE_LINE) ? [] : [STATE_LINE];
    lines.push(...forNew, ...state, ...found.map(({ line }) => line));
  }
  return [...new Set(lines)];
}

async function linesIn(file: string): Promise<string[]> {
  const text = (await readFile(file, 'utf8').catch(unlessMissing)) ?? '';
  return text.split('\n').flatMap((line) => line.trim() || []);
}
