/** Reads a folder's Compose project, and the files and images that it refers to. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Environment } from '../../../base/environment.ts';
import { fileText } from '../../../base/file-text.ts';
import { readEnvFile } from '../../env-file.ts';
import { readText } from '../../load.ts';
import { baseImageOf, dockerfileOf, type ImageConfig } from './image-config.ts';
import type { Compose, ComposeService } from './project/compose-schema.ts';
import { loadProject, type Project } from './project/load-project.ts';
import { hasPlaceholder, withoutMarks } from './project/placeholder.ts';

export type PathFacts =
  /** A large or binary file has no text. */
  | { readonly kind: 'file'; readonly text: string | undefined; readonly isProgram: boolean }
  /** `files` are relative to the folder, and missing if it has too many to mount them one by one. */
  | { readonly kind: 'folder'; readonly files: readonly string[] | undefined };

export interface ComposeFacts extends Project {
  /** The names of other Compose files in the folder, such as `compose.prod.yaml`. */
  readonly unread: readonly string[];
  /** What exists at the paths that the services refer to. The keys here and below are spelled as in the model. */
  readonly paths: ReadonlyMap<string, PathFacts>;
  /** The env files as `envFrom` reads them, without those that it cannot read. */
  readonly envFiles: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly dockerfiles: ReadonlyMap<string, string>;
  /** What each image declares, or why that is unknown. */
  readonly images: ReadonlyMap<string, ImageConfig | string>;
}

export interface InspectOptions {
  readonly shell: Environment;
  /** Without it, no image is looked up. */
  readonly lookUpImage?: ((image: string) => Promise<ImageConfig | string>) | undefined;
}

const MOST_FOLDER_ENTRIES = 20;
const MOST_TEXT_BYTES = 200_000;

/**
 * Returns undefined if the folder has no Compose file. `files` are the names in the folder.
 * @throws UserError if a file cannot be read or is invalid
 */
export async function inspectCompose(
  folder: string,
  files: readonly string[],
  { shell, lookUpImage }: InspectOptions,
): Promise<ComposeFacts | undefined> {
  const read = async (path: string): Promise<string | undefined> => {
    const stats = await stat(resolve(folder, path)).catch(() => undefined);
    return stats?.isFile() === true ? readText(resolve(folder, path)) : undefined;
  };
  const others = files.filter((name) => /(^|[._-])compose(\b|_).*\.ya?ml$/.test(name)).toSorted();
  const project = await loadProject({ folder, shell, read, others });
  if (project === undefined) return undefined;
  const services = Object.values(project.compose.services ?? {}).filter((service) =>
    isActive(service, project),
  );
  const envFiles = services.flatMap(({ env_file = [] }) => env_file.map(({ path }) => path));
  const dockerfiles = await mapOf(
    services.flatMap(({ build }) => (build === undefined ? [] : [dockerfileOf(build)])),
    read,
  );
  const inspect = (path: string): Promise<PathFacts | undefined> => inspectPath(resolve(folder, path));
  const paths = await mapOf([...referredPaths(project.compose), ...envFiles], inspect);
  const inFolders = [...paths].flatMap(([path, found]) =>
    found.kind === 'folder' ? (found.files ?? []).map((file) => join(path, file)) : [],
  );
  const images = services
    .map((service) => baseImageOf(service, dockerfiles))
    .filter((image) => !hasPlaceholder(image));
  return {
    ...project,
    unread: others.filter((name) => !project.names.includes(name)),
    paths: new Map([...paths, ...(await mapOf(inFolders, inspect))]),
    envFiles: await mapOf([...envFiles, ...services.flatMap((service) => dotenvOf(service) ?? [])], (path) =>
      readEnvFile(resolve(folder, path), 'env_file').catch(() => undefined),
    ),
    dockerfiles,
    images: await mapOf(images, async (image) => (image === 'scratch' ? {} : lookUpImage?.(image))),
  };
}

/** The file that a dotenv library would read in a built image. */
export function dotenvOf({ build }: ComposeService): string | undefined {
  return build && join(build.context ?? '.', '.env');
}

export function isActive({ profiles = [] }: ComposeService, project: Project): boolean {
  return profiles.length === 0 || [...profiles, '*'].some((profile) => project.profiles.includes(profile));
}

async function mapOf<Value>(
  keys: readonly string[],
  find: (key: string) => Promise<Value | undefined>,
): Promise<Map<string, Value>> {
  const entries = await Promise.all([...new Set(keys)].map(async (key) => [key, await find(key)] as const));
  return new Map(entries.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])));
}

export function belongsToHost(path: string): boolean {
  return /^\/($|(etc|proc|sys|dev|run|var\/run|usr)(\/|$))/.test(path);
}

function referredPaths({ services = {}, secrets, configs }: Compose): string[] {
  const mounts = Object.values(services).flatMap(({ volumes = [] }) => volumes);
  return [
    ...mounts.map(({ type, source = '' }) =>
      type === 'bind' && !belongsToHost(source) ? source : undefined,
    ),
    ...[...Object.values(secrets ?? {}), ...Object.values(configs ?? {})].map(
      (definition) => definition?.file,
    ),
  ].filter((path) => path !== undefined);
}

/** A path that cannot be inspected counts as missing, which the translation reports. */
async function inspectPath(path: string): Promise<PathFacts | undefined> {
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isDirectory() === true)
    return { kind: 'folder', files: await fewFiles(path).catch(() => undefined) };
  if (stats?.isFile() !== true) return undefined;
  const text =
    stats.size > MOST_TEXT_BYTES ? undefined : await readFile(path).then(fileText, () => undefined);
  return { kind: 'file', text: text && withoutMarks(text), isProgram: (stats.mode & 0o100) !== 0 };
}

async function fewFiles(folder: string): Promise<string[] | undefined> {
  const files: string[] = [];
  const folders = [''];
  for (const inner of folders) {
    for (const entry of await readdir(join(folder, inner), { withFileTypes: true }))
      if (!entry.name.startsWith('.git'))
        (entry.isDirectory() ? folders : files).push(join(inner, entry.name));
    if (files.length + folders.length > MOST_FOLDER_ENTRIES) return undefined;
  }
  return files.toSorted();
}
