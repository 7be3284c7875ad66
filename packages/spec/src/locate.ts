/** Finds `holdfast.yaml`. Most commands need only its folder, and so never load the parser. */
import { stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { errorCode, UserError } from '@holdfast/base';
import { isMissing } from '@holdfast/base/files';

export const APP_FILE_NAME = 'holdfast.yaml';

/**
 * Returns the absolute path of the nearest `holdfast.yaml` in or above `startFolder`.
 * @throws UserError if there is none
 */
export async function findAppFile(startFolder: string): Promise<string> {
  const start = resolve(startFolder);
  for (let folder = start; ; folder = dirname(folder)) {
    const file = join(folder, APP_FILE_NAME);
    if (await isFile(file)) return file;
    if (folder === dirname(folder)) break;
  }
  throw new UserError(
    `There is no ${APP_FILE_NAME} in ${start} or above it. Write one with \`holdfast init\`, or name it with --app PATH.`,
  );
}

/** The absolute paths of an application's file and folder. */
export interface AppLocation {
  readonly file: string;
  readonly folder: string;
}

/**
 * Finds an application without reading it. `path` is a file, or a folder with a `holdfast.yaml`. Without a path, the
 * search goes upward from `cwd`.
 * @throws UserError if there is none
 */
export async function locateApp(path: string | undefined, cwd: string): Promise<AppLocation> {
  const file = path === undefined ? await findAppFile(cwd) : await namedFile(resolve(cwd, path));
  return { file, folder: dirname(file) };
}

async function namedFile(path: string): Promise<string> {
  const stats = await stat(path).catch((cause: unknown) => {
    throw new UserError(`There is no file or folder ${path} (${codeOf(cause)}). Check --app PATH.`, {
      cause,
    });
  });
  if (!stats.isDirectory()) return path;
  const file = join(path, APP_FILE_NAME);
  if (await isFile(file)) return file;
  throw new UserError(`There is no ${APP_FILE_NAME} in ${path}. Write one there with \`holdfast init\`.`);
}

async function isFile(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isFile();
  } catch (error) {
    // Only a missing file continues the search upward. Skipping an unreadable folder could select the wrong
    // application.
    if (isMissing(error)) return false;
    throw new UserError(`${path} cannot be accessed (${codeOf(error)}).`, { cause: error });
  }
}

export function codeOf(error: unknown): string {
  return errorCode(error) ?? String(error);
}
