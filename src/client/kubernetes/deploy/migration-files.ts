/**
 * Packs a folder of migrations into a ConfigMap, for applications whose migrations are not in an image. The ConfigMap
 * is immutable and named by its content.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { UserError } from '../../../base/errors.ts';
import { placeholderFile } from '../../../migration/files/placeholders.ts';
import { readMigrations } from '../../../migration/files/source.ts';
import { decodeText } from '../../../migration/files/text.ts';
import { digest, manifest, type Manifest } from '../../../platform/kubernetes/objects/manifest.ts';
import { labelsOf } from '../../../platform/kubernetes/objects/names.ts';
import type { AppRef } from '../app-access.ts';

/** The maximum size of all files together, in bytes. A Kubernetes object is limited to 1 MiB. */
const MOST_BYTES = 900_000;
/** The keys that a ConfigMap accepts. */
const KEY = /^[\w.-]{1,253}$/;
export const FILES_PART = 'migration-files';

/** @throws UserError when the folder is missing, or a file is invalid or cannot be sent */
export async function readMigrationFiles(folder: string): Promise<Record<string, string>> {
  const { files, placeholders } = await readMigrations(folder);
  const contents = files.map(async ({ file }) => [file, await readText(folder, file)] as const);
  const data = Object.fromEntries(await Promise.all(contents));
  // Only the placeholders are taken from Flyway's configuration, because the rest may hold passwords.
  const settings = placeholders?.settings ?? [];
  // Even an empty one makes `${name}` a placeholder. Sending it needlessly would rename the ConfigMap.
  const isNeeded =
    settings.length > 0 ||
    (placeholders?.isConfigured === true && files.some(({ unclear }) => unclear !== undefined));
  if (isNeeded) data[placeholderFile] = `${settings.join('\n')}\n`;
  requireFitting(folder, data);
  return data;
}

async function readText(folder: string, file: string): Promise<string> {
  const content = await readFile(join(folder, file));
  if (decodeText(content) !== undefined) return content.toString('utf8');
  throw new UserError(
    `${join(folder, file)} is not UTF-8, and can't be sent to a cluster: put the migrations into an image and write migrations: { image: NAME }`,
  );
}

function requireFitting(folder: string, data: Readonly<Record<string, string>>): void {
  const wrong = Object.keys(data).filter((file) => !KEY.test(file));
  if (wrong.length > 0)
    throw new UserError(
      `${wrong.join(', ')} in ${folder}: on a cluster a file's name has letters, digits, -, _ and . only; rename it before it is applied anywhere`,
    );
  const bytes = Object.values(data).reduce((sum, text) => sum + Buffer.byteLength(text), 0);
  if (bytes > MOST_BYTES)
    throw new UserError(
      `the migrations in ${folder} have ${bytes} bytes; more than ${MOST_BYTES} need an image: put them into its folder /migrations and write migrations: { image: NAME }`,
    );
}

/**
 * Pure.
 * @param data the files' contents by name
 */
export function migrationFilesMap(
  { namespace, name }: AppRef,
  data: Readonly<Record<string, string>>,
): Manifest {
  const sorted = Object.entries(data).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const about = { namespace, labels: labelsOf(name, FILES_PART) };
  return manifest('v1 ConfigMap', `${name}-migrations-${digest(sorted)}`, about, {
    immutable: true,
    data: Object.fromEntries(sorted),
  });
}

/** Returns the names that occur in none of the texts. Pure. */
export function unreferenced(names: readonly string[], texts: readonly string[]): string[] {
  return names.filter((name) => !texts.some((text) => text.includes(name)));
}
