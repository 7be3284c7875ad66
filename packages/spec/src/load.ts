/** Reads `holdfast.yaml`. */
import { readFile } from 'node:fs/promises';
import { relative, resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { codeOf, locateApp, type AppLocation } from './locate.ts';
import type { App } from './model.ts';
import type { NamedText } from './parse-file.ts';
import { parseMergedApp } from './parse.ts';

/** A larger file is not hand-written, and would not fit into a Kubernetes object either. */
const MOST_BYTES = 1_000_000;

/**
 * Locates and parses an application.
 * @param values files to merge over it, relative to `cwd`
 * @throws UserError if a file cannot be read, or FileError if the result is invalid
 */
export async function loadApp(
  path: string | undefined,
  cwd: string,
  values: readonly string[] = [],
): Promise<AppLocation & { app: App }> {
  const { file, folder } = await locateApp(path, cwd);
  return { app: parseMergedApp(await readTexts([file, ...values], cwd)).app, file, folder };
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
