/** Reads a folder's Compose project, and the files and images that it refers to. */
import { glob, readdir, readFile, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import type { Environment } from '@holdfast/base';
import { fileText } from '@holdfast/base/files';
import { readEnvFile, readText } from '@holdfast/spec/parse';
import { ignoreRules } from '../build-context/context-entries.ts';
import { readFlywayFiles } from './flyway-files.ts';
import { baseImageOf, builtConfig, dockerfileOf, type ImageConfig } from './image-config.ts';
import type { Compose, ComposeMount, ComposeService } from './project/compose-schema.ts';
import { loadProject, type Project } from './project/load-project.ts';
import { hasPlaceholder, withoutMarks } from './project/placeholder.ts';
import { readOutline } from './script-outline.ts';
import {
  below,
  readFolders,
  readSources,
  SECRET_FILES,
  type FileCounts,
  type SourceFiles,
} from './source-files.ts';

export type PathFacts =
  /** A large or binary file has no text, except that start-up SQL has its outline. */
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
  /** A sample of the code in the build contexts and the mounted folders. */
  readonly sources: SourceFiles;
  /** The SQL and configuration files in and around what Flyway containers mount or copy. */
  readonly flywayFiles: SourceFiles;
  /** The folders in the mounted ones. */
  readonly folders: ReadonlyMap<string, FileCounts>;
  /** The secret files that the project itself keeps out of its images. */
  readonly ignoredFiles: ReadonlySet<string>;
  /** What each image declares, or why that is unknown. */
  readonly images: ReadonlyMap<string, ImageConfig | string>;
}

export interface InspectOptions {
  readonly shell: Environment;
  /** Without it, no image is looked up. */
  readonly lookUpImage?: ((image: string) => Promise<ImageConfig | string>) | undefined;
}

const MOST_FOLDER_ENTRIES = 20;
const MOST_SCRIPTS = 100;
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
  const compose = await withServerFiles(project.compose, folder, dockerfiles);
  const mounts = Object.values(compose.services ?? {}).flatMap(({ volumes = [] }) => volumes);
  const inspect = (path: string): Promise<PathFacts | undefined> => {
    const isScripts = mounts.some(
      ({ source, target }) =>
        source !== undefined && target.includes('initdb.d') && below(source, path) !== undefined,
    );
    return inspectPath(resolve(folder, path), isScripts);
  };
  const codeFolders = services.flatMap((service) => codeFoldersOf(service, dockerfiles));
  const dotenvs = codeFolders.map((path) => join(path, '.env'));
  const secretFiles = codeFolders.flatMap((path) => SECRET_FILES.map((name) => join(path, name)));
  const configs = services.flatMap((service) => copiedConfigsOf(service, dockerfiles));
  const paths = await mapOf([...referredPaths(compose), ...envFiles, ...secretFiles, ...configs], inspect);
  const inFolders = [...paths].flatMap(([path, found]) =>
    found.kind === 'folder' ? (found.files ?? []).map((file) => join(path, file)) : [],
  );
  const images = services
    .map((service) => baseImageOf(service, dockerfiles))
    .filter((image) => !hasPlaceholder(image));
  return {
    ...project,
    compose,
    sources: await readSources(folder, codeFolders),
    folders: await readFolders(
      folder,
      codeFolders.filter((path) => mounts.some(({ source }) => source === path)),
    ),
    flywayFiles: await readFlywayFiles(
      folder,
      services
        .filter((service) => /\bflyway\b/.test(baseImageOf(service, dockerfiles)))
        .flatMap((service) => codeFoldersOf(service, dockerfiles)),
    ),
    ignoredFiles: await ignoredFiles(codeFolders, read),
    unread: others.filter((name) => !project.names.includes(name)),
    paths: new Map([...paths, ...(await mapOf(inFolders, inspect))]),
    envFiles: await mapOf([...envFiles, ...dotenvs], (path) =>
      readEnvFile(resolve(folder, path), 'env_file').catch(() => undefined),
    ),
    dockerfiles,
    images: await mapOf(images, async (image) => (image === 'scratch' ? {} : lookUpImage?.(image))),
  };
}

async function ignoredFiles(
  folders: readonly string[],
  read: (path: string) => Promise<string | undefined>,
): Promise<Set<string>> {
  const texts = await mapOf(folders, (path) => read(join(path, '.dockerignore')));
  return new Set(
    [...texts].flatMap(([path, text]) => {
      // The lines from this one on are those that `init` has added.
      const rules = ignoreRules(text.split('**/.holdfast')[0] ?? '');
      return SECRET_FILES.filter((name) => rules.ignores(name)).map((name) => join(path, name));
    }),
  );
}

/** Returns the paths in the project from which a service may get code. */
function codeFoldersOf(service: ComposeService, dockerfiles: ComposeFacts['dockerfiles']): string[] {
  const { build, volumes = [] } = service;
  const copied = (builtConfig({}, service, dockerfiles).copied ?? []).flatMap(({ sources }) => sources);
  return [
    ...(build === undefined ? [] : ['.', ...copied].map((path) => join(build.context ?? '.', path))),
    ...volumes.flatMap(({ type, source = '' }) => (type === 'bind' ? [source] : [])),
  ].filter((path) => !/^[/~]/.test(path));
}

/** Returns the paths in the project that a Dockerfile copies into the configuration of a web server. */
export function copiedConfigsOf(service: ComposeService, dockerfiles: ComposeFacts['dockerfiles']): string[] {
  return (builtConfig({}, service, dockerfiles).copied ?? [])
    .filter(({ target }) => /\/(etc\/(nginx|apache2|httpd|caddy|haproxy)|apache2\/conf)(\/|$)/.test(target))
    .flatMap(({ sources }) => sources.map((path) => join(service.build?.context ?? '.', path)));
}

/** Start-up SQL and option files that a database's Dockerfile copies count as mounted, unless a mount hides them. */
async function withServerFiles(
  compose: Compose,
  folder: string,
  dockerfiles: ComposeFacts['dockerfiles'],
): Promise<Compose> {
  const services = { ...compose.services };
  for (const [name, service] of Object.entries(services)) {
    const { volumes = [] } = service;
    if (!/mysql|mariadb|percona/.test(baseImageOf(service, dockerfiles))) continue;
    const visible = (await serverFiles(service, folder, dockerfiles)).filter(({ target }) =>
      volumes.every((mount) => below(mount.target, target) === undefined),
    );
    services[name] = { ...service, volumes: [...visible, ...volumes] };
  }
  return { ...compose, services };
}

async function serverFiles(
  service: ComposeService,
  folder: string,
  dockerfiles: ComposeFacts['dockerfiles'],
): Promise<ComposeMount[]> {
  const context = service.build?.context ?? '.';
  const copies = (builtConfig({}, service, dockerfiles).copied ?? []).filter(({ target }) =>
    /^\/(docker-entrypoint-initdb\.d|etc\/(mysql|my\.cnf))/.test(target),
  );
  const mounts: ComposeMount[] = [];
  for (const { sources, target } of copies)
    for await (const path of glob(sources, { cwd: resolve(folder, context) })) {
      const isIntoFolder = /(\.d|mysql)$/.test(target) && /\.(sql(\.\w+)?|sh|cnf)$/.test(path);
      mounts.push({
        type: 'bind',
        source: join(context, path),
        target: isIntoFolder ? join(target, basename(path)) : target,
      });
    }
  return mounts;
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
async function inspectPath(path: string, isScripts: boolean): Promise<PathFacts | undefined> {
  const mostEntries = isScripts ? MOST_SCRIPTS : MOST_FOLDER_ENTRIES;
  const stats = await stat(path).catch(() => undefined);
  if (stats?.isDirectory() === true)
    return { kind: 'folder', files: await fewFiles(path, mostEntries).catch(() => undefined) };
  if (stats?.isFile() !== true) return undefined;
  const whole =
    stats.size > MOST_TEXT_BYTES ? undefined : await readFile(path).then(fileText, () => undefined);
  const text = whole ?? (isScripts ? await readOutline(path) : undefined);
  return { kind: 'file', text: text && withoutMarks(text), isProgram: (stats.mode & 0o100) !== 0 };
}

async function fewFiles(folder: string, mostEntries: number): Promise<string[] | undefined> {
  const files: string[] = [];
  const folders = [''];
  for (const inner of folders) {
    for (const entry of await readdir(join(folder, inner), { withFileTypes: true }))
      if (!entry.name.startsWith('.git'))
        (entry.isDirectory() ? folders : files).push(join(inner, entry.name));
    if (files.length + folders.length > mostEntries) return undefined;
  }
  return files.toSorted();
}
