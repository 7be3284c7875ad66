/** Reads the file that `maintenance.page` names, for both platforms. */
import { resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { readNamedFile } from './env-file.ts';
import type { App } from './model.ts';

/** The router holds the page in one buffer, and a cluster stores it with each release. In characters. */
export const MOST_PAGE_LENGTH = 32_000;

/**
 * Returns the application with the page's text in place of its file, so that the page belongs to the release.
 * @throws UserError for a file that is missing, too large or not text
 */
export async function withPageText(app: App, folder: string): Promise<App> {
  const { pageFile, ...settings } = app.maintenance ?? {};
  if (pageFile === undefined) return app;
  const path = resolve(folder, pageFile);
  const where = 'maintenance.page';
  const page = fileText(await readNamedFile(path, where));
  if (page === undefined || page.includes('\0'))
    throw new UserError(`${where}: ${path} is not UTF-8 text. Save it as UTF-8.`);
  if (page.length > MOST_PAGE_LENGTH)
    throw new UserError(
      `${where}: ${path} has more than ${MOST_PAGE_LENGTH} characters; load its images and styles from another host`,
    );
  return { ...app, maintenance: { ...settings, page } };
}
