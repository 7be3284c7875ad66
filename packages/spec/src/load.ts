/** Reads `holdfast.yaml`. */
import { readFile } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { UserError, valueAt } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { codeOf, locateApp, type AppLocation } from './locate.ts';
import type { App } from './model.ts';
import type { ValidationFinding } from './validation/finding.ts';
import { readYaml } from './yaml-text.ts';
import type { NamedText } from './parse-file.ts';
import { parseMergedApp, type ParsedApp } from './parse.ts';

/** A larger file is not hand-written, and would not fit into a Kubernetes object either. */
const MOST_BYTES = 1_000_000;

/**
 * Locates and parses an application.
 * @param values files to merge over it, relative to `cwd`
 * @param check finds what the caller's platform cannot run in an otherwise valid application
 * @throws UserError if a file cannot be read, or FileError if the result is invalid
 */
export async function loadApp(
  path: string | undefined,
  cwd: string,
  values: readonly string[] = [],
  check?: (app: App) => ValidationFinding[],
): Promise<AppLocation & ParsedApp> {
  const { file, folder } = await locateApp(path, cwd);
  return { ...parseMergedApp(await readTexts([file, ...values], cwd), check), file, folder };
}

/** Reads only the `name` key, so that a file with other errors still identifies its application. */
export async function readAppName(file: string, cwd: string, values: readonly string[]): Promise<string> {
  const texts = await readTexts([file, ...values], cwd);
  const name = texts
    .map(({ text }) => valueAt(readYaml(text).data, 'name' satisfies keyof ParsedApp['spec']))
    .findLast((found) => found !== undefined);
  // Without a name the file is invalid, and parsing it says why.
  return typeof name === 'string' ? name : parseMergedApp(texts).app.name;
}

/** @throws UserError if one of the files cannot be read */
export function readTexts(paths: readonly string[], cwd: string): Promise<NamedText[]> {
  const files = paths.map((path) => resolve(cwd, path));
  return Promise.all(files.map(async (file) => ({ name: shortName(file, cwd), text: await readText(file) })));
}

/**
 * Reads a user's text file.
 * @throws UserError if it cannot be read, or is larger than `most` bytes
 */
export async function readText(file: string, most = MOST_BYTES): Promise<string> {
  return decode(await read(file, most), file);
}

async function read(file: string, most: number): Promise<Buffer> {
  const content = await readFile(file).catch((cause: unknown) => {
    throw new UserError(`${file} cannot be read (${codeOf(cause)}).`, { cause });
  });
  if (content.length <= most) return content;
  throw new UserError(`${file} has ${content.length} bytes; it may have at most ${most}.`);
}

function decode(content: Buffer, file: string): string {
  const text = fileText(content);
  if (text === undefined) throw new UserError(`${file} is not UTF-8 text. Save it as UTF-8.`);
  return text;
}

/** Returns the path relative to `cwd` if the file is below it, and otherwise the absolute path. */
export function shortName(file: string, cwd: string): string {
  const fromHere = relative(cwd, file);
  return fromHere.startsWith('..') ? file : fromHere;
}
