/**
 * Packs a folder of migrations into a ConfigMap, for applications whose migrations are not in an image. The ConfigMap
 * is immutable and named by its content.
 */
import { readFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { textDecoder } from '@holdfast/base/files';
import { placeholderFile, readMigrations } from '@holdfast/migrator/files';
import { migratedDatabases } from '@holdfast/spec';
import { digest, manifest, type Manifest } from '../../platform/objects/manifest.ts';
import { labelsOf } from '../../platform/objects/names.ts';
import type { AppRef } from '../app-access.ts';
import type { ClusterFile } from './cluster-file.ts';
import { migrationsIn } from './written-migrations.ts';

/** The maximum size of all files together, in bytes. A Kubernetes object is limited to 1 MiB. */
const MOST_BYTES = 900_000;
/** The keys that a ConfigMap accepts. */
const KEY = /^[\w.-]{1,253}$/;
export const FILES_PART = 'migration-files';

/** The files that a cluster needs, by name. */
export type MigrationContents = Readonly<Record<string, Buffer>>;

export interface MigrationsFolder {
  /** It is undefined for the main database. */
  readonly additional: string | undefined;
  readonly folder: string;
}

/** Returns the folders whose files `deploy` has to bring to the cluster. */
export function migrationsFolders({ app, spec, folder }: ClusterFile): MigrationsFolder[] {
  return migratedDatabases(app).flatMap(({ name, isMain, migrations: { path } }) => {
    const additional = isMain ? undefined : name;
    const { image, configMap, run } = migrationsIn(spec, additional) ?? {};
    return (image ?? configMap ?? run) === undefined ? { additional, folder: resolve(folder, path) } : [];
  });
}

export interface ImageMigrations extends Pick<MigrationsFolder, 'additional'> {
  readonly contents: MigrationContents;
}

/** Returns the migrations that do not fit a ConfigMap. @throws UserError when a folder is missing or invalid */
export async function migrationsForImages(file: ClusterFile): Promise<ImageMigrations[]> {
  const all = await Promise.all(
    migrationsFolders(file).map(async ({ additional, folder }) => ({
      additional,
      contents: await readContents(folder),
    })),
  );
  return all.filter(({ contents }) => whyNoConfigMap(contents) !== undefined);
}

/** @throws UserError when the folder is missing, or a file is invalid or does not fit a ConfigMap */
export async function readMigrationFiles(folder: string): Promise<Record<string, string>> {
  const contents = await readContents(folder);
  const reason = whyNoConfigMap(contents);
  if (reason !== undefined)
    throw new UserError(
      `the migrations in ${folder} need an image, because ${reason}. holdfast deploy --registry REGISTRY builds it. ` +
        'Or put them into the folder /migrations of your own, and write migrations: { image: NAME }',
    );
  return Object.fromEntries(Object.entries(contents).map(([name, content]) => [name, asText(content)]));
}

/** A UTF-8 file keeps its byte order mark, because the ConfigMap is named after its content. */
function asText(content: Buffer): string {
  return new TextDecoder(textDecoder(content).encoding, { ignoreBOM: true }).decode(content);
}

async function readContents(folder: string): Promise<MigrationContents> {
  const { files, placeholders } = await readMigrations(folder);
  // A ConfigMap has no subfolders. Names are unique without them, because versions are.
  const contents = files.map(
    async ({ file }) => [basename(file), await readFile(join(folder, file))] as const,
  );
  const data = Object.fromEntries(await Promise.all(contents));
  // Only the placeholders are taken from Flyway's configuration, because the rest may hold passwords.
  const settings = placeholders?.settings ?? [];
  // Even an empty one makes `${name}` a placeholder. Sending it needlessly would rename the ConfigMap.
  const isNeeded =
    settings.length > 0 ||
    (placeholders?.isConfigured === true && files.some(({ unclear }) => unclear !== undefined));
  if (isNeeded) data[placeholderFile] = Buffer.from(`${settings.join('\n')}\n`);
  return data;
}

function whyNoConfigMap(contents: MigrationContents): string | undefined {
  const entries = Object.entries(contents);
  const bytes = entries.reduce((sum, [, content]) => sum + Buffer.byteLength(asText(content)), 0);
  if (bytes > MOST_BYTES) return `they have ${bytes} bytes, and a ConfigMap takes ${MOST_BYTES}`;
  for (const [name, content] of entries) {
    if (!KEY.test(name)) return `${name} is no name for a ConfigMap, which takes letters, digits, -, _ and .`;
    if (textDecoder(content).decode(content).includes('\0')) return `${name} has binary data`;
  }
  return undefined;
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
