import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PACKAGE_FOLDER } from '@holdfast/base/processes';

/** The text of each of the page's files, by its name. */
export type Assets = Readonly<Record<string, string>>;

/** Reads the page as `scripts/bundle-page.ts` has built it. */
export async function loadAssets(): Promise<Assets> {
  return JSON.parse(await readFile(join(PACKAGE_FOLDER, 'dist/dashboard.json'), 'utf8')) as Assets;
}
