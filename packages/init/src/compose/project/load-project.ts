/** Builds the model that `docker compose config` prints: it follows `include` and `extends`, merges files and resolves variables. */
import { dirname, isAbsolute, relative, resolve } from 'node:path';
import { defined, UserError, valueAt, type Environment } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import type { Compose, ComposeService } from './compose-schema.ts';
import { parseDotenvs, type Dotenv } from './dotenv.ts';
import type { Lookup } from './interpolate.ts';
import { invalid } from './invalid.ts';
import { merge, parseCompose, type ParsedCompose } from './parse-compose.ts';
import { filled, hasPlaceholder, readable } from './placeholder.ts';

export interface ProjectSource {
  /** The folder's files that look like Compose files, such as `compose.prod.yaml`. */
  readonly others?: readonly string[];
  /** An absolute path. */
  readonly folder: string;
  readonly shell: Environment;
  /** Takes a path that is absolute or relative to the folder, and returns undefined if there is no such file. */
  readonly read: (path: string) => Promise<string | undefined>;
}

export interface Project {
  /** The Compose files that were read. */
  readonly names: readonly string[];
  /** Its paths are relative to the folder. */
  readonly compose: Compose;
  /** The variables of each service, including those of its env files. */
  readonly variables: ReadonlyMap<string, Readonly<Record<string, string>>>;
  readonly profiles: readonly string[];
  /** The variables whose values came from the shell. */
  readonly fromShell: readonly string[];
}

interface Scope extends ProjectSource {
  readonly lookup: Lookup;
  /** A name without a value sees the `.env` of an included project only if it is in an `environment` list. */
  readonly outermost: Lookup;
  /** The folder that the current file's paths are relative to. */
  readonly base: string;
  /** The files and services that led here. */
  readonly trail: readonly string[];
  readonly names: Set<string>;
}

/** In the order in which Compose prefers them. */
const NAMES: readonly string[] = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDES: readonly string[] = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

/** Returns undefined if the folder has no Compose file. @throws UserError if a file is missing or invalid */
export async function loadProject(source: ProjectSource): Promise<Project | undefined> {
  const fromShell = new Set<string>();
  const shell: Lookup = (name) => {
    if (name === 'PWD') return source.folder;
    if (!Object.hasOwn(source.shell, name)) return undefined;
    fromShell.add(name);
    return source.shell[name];
  };
  const dotenv = withDotenvs(shell, await existing(['.env'], source));
  const files =
    dotenv('COMPOSE_FILE')?.split(dotenv('COMPOSE_PATH_SEPARATOR') ?? ':') ?? (await usualFiles(source));
  if (files.length === 0) return undefined;
  const [main] = await existing(files.slice(0, 1), source);
  const lookup: Lookup = (name) =>
    dotenv(name) ??
    (name === 'COMPOSE_PROJECT_NAME' ? main && projectName(main, source.folder, dotenv) : undefined);
  const scope: Scope = {
    ...source,
    lookup,
    outermost: lookup,
    base: dirname(files[0] ?? ''),
    trail: [],
    names: new Set(),
  };
  const compose = await loadFiles(files, scope);
  const variables = new Map<string, Record<string, string>>();
  for (const [name, service] of Object.entries(compose.services ?? {}))
    variables.set(name, await variablesOf(service, scope));
  return {
    names: [...scope.names],
    compose,
    variables,
    profiles: profilesOf(lookup),
    fromShell: [...fromShell],
  };
}

/** Without a file of a usual name, the only other one is meant. */
async function usualFiles(source: ProjectSource): Promise<readonly string[]> {
  const [main] = await existing(NAMES, source);
  const [override] = await existing(OVERRIDES, source);
  const { others = [] } = source;
  if (main !== undefined) return [main.name, override?.name ?? []].flat();
  if (others.length < 2) return others;
  const commands = others.map((name) => `\n  export COMPOSE_FILE=${shellWord(name)}`).join('');
  throw new UserError(
    `there are several Compose files, and none has the usual name. Choose one, and run the command again:${commands}`,
  );
}

function profilesOf(lookup: Lookup): string[] {
  return lookup('COMPOSE_PROFILES')?.split(/\s*,\s*/) ?? [];
}

function projectName(main: Dotenv, folder: string, lookup: Lookup): string {
  const { name = relative(dirname(folder), folder) } = parseCompose(main, lookup).compose;
  return name.toLowerCase().replaceAll(/[^\w-]/g, '');
}

async function existing(names: readonly string[], { read }: ProjectSource): Promise<Dotenv[]> {
  const files = await Promise.all(names.map(async (name) => ({ name, text: await read(name) })));
  return files.flatMap(({ name, text }) => (text === undefined ? [] : [{ name, text }]));
}

function withDotenvs(outer: Lookup, files: readonly Dotenv[]): Lookup {
  const own = parseDotenvs(files, outer);
  return (name) => outer(name) ?? own.get(name);
}

async function required(path: string, scope: Scope): Promise<Dotenv> {
  const [file] = await existing([nameOf(path, scope)], scope);
  if (file !== undefined) return file;
  // A remote address may contain a token.
  const what = /:\/|@/.test(path)
    ? 'a remote file, which is not downloaded'
    : `${readable(path)}, which does not exist`;
  throw invalid(`${scope.trail.at(-1) ?? 'COMPOSE_FILE'} refers to ${what}`);
}

function nameOf(path: string, { folder }: Scope): string {
  return relative(folder, resolve(folder, path));
}

async function parseFile(path: string, scope: Scope): Promise<ParsedCompose> {
  const file = await required(path, scope);
  scope.names.add(file.name);
  return parseCompose(file, scope.lookup);
}

function enter(place: string, scope: Scope): Scope {
  if (scope.trail.includes(place)) throw invalid(`${readable(place)} includes or extends itself`);
  return { ...scope, trail: [...scope.trail, place] };
}

async function loadFiles(paths: readonly string[], outer: Scope): Promise<Compose> {
  let model: unknown = {};
  for (const path of paths) {
    const file = await parseFile(path, outer);
    const scope = enter(file.name, outer);
    const { include = [], services = {}, secrets, configs, ...rest } = file.compose;
    for (const entry of include) model = merge(model, await included(entry, scope), [], new Set());
    const own: [string, ComposeService][] = [];
    for (const name of Object.keys(services)) own.push([name, await extended(name, file, scope)]);
    const granted = { secrets: definitions(secrets, scope), configs: definitions(configs, scope) };
    model = merge(model, { ...rest, ...granted, services: Object.fromEntries(own) }, [], file.replaced);
  }
  return model as Compose;
}

async function included(entry: NonNullable<Compose['include']>[number], scope: Scope): Promise<Compose> {
  const paths = entry.path.map((path) => rebased(path, scope));
  const base = rebased(entry.project_directory ?? dirname(entry.path[0] ?? ''), scope);
  const dotenvs = await (entry.env_file === undefined
    ? existing([`${base}/.env`], scope)
    : Promise.all(entry.env_file.map((path) => required(rebased(path, scope), scope))));
  const { name: _, ...model } = await loadFiles(paths, {
    ...scope,
    base,
    lookup: withDotenvs(scope.lookup, dotenvs),
  });
  for (const { build } of Object.values(model.services ?? {}))
    if (build !== undefined) build.context ??= base;
  return model;
}

async function extended(name: string, file: ParsedCompose, outer: Scope): Promise<ComposeService> {
  const found = valueAt(file.compose.services, name) as ComposeService | undefined;
  if (found === undefined)
    throw invalid(`${outer.trail.at(-1)} extends ${readable(name)}, which ${file.name} does not have`);
  const scope = enter(`${file.name}: services.${name}`, outer);
  const { extends: parent, ...own } = resolved(
    found,
    Array.isArray(valueAt(file.data, 'services', name, 'environment')),
    scope,
  );
  if (parent === undefined) return own;
  const path = parent.file === undefined ? undefined : rebased(parent.file, scope);
  const inherited = await (path === undefined
    ? extended(parent.service, file, scope)
    : extended(parent.service, await parseFile(path, scope), { ...scope, base: dirname(path) }));
  return merge(inherited, own, ['services', name], file.replaced) as ComposeService;
}

function rebased(written: string, { folder, base }: Scope): string {
  const path = filled(written, 'secret');
  if (/^~|^git@|:\/\//.test(path) || hasPlaceholder(path) || (base === '.' && !isAbsolute(path))) return path;
  const inside = relative(folder, resolve(folder, base, path));
  if (inside.startsWith('..')) return isAbsolute(path) ? path : inside;
  return inside === '' ? '.' : `./${inside}`;
}

/** Resolves what depends on the file that a service is written in: its paths, and its variables without a value. */
function resolved(service: ComposeService, hasList: boolean, scope: Scope): ComposeService {
  const { build, env_file, volumes, environment } = service;
  const inherit = (map: ComposeService['environment'], lookup: Lookup): ComposeService['environment'] =>
    map &&
    Object.fromEntries(Object.entries(map).map(([name, value]) => [name, value ?? lookup(name) ?? null]));
  return {
    ...service,
    ...defined({
      environment: inherit(environment, hasList ? scope.lookup : scope.outermost),
      build: build && {
        ...build,
        ...defined({
          context: build.context && rebased(build.context, scope),
          args: inherit(build.args, scope.outermost),
        }),
      },
      env_file: env_file?.map((file) => ({ ...file, path: rebased(file.path, scope) })),
      volumes: volumes?.map((mount) =>
        mount.type === 'bind' ? { ...mount, source: rebased(mount.source ?? '', scope) } : mount,
      ),
    }),
  };
}

function definitions(all: Compose['secrets'], scope: Scope): Compose['secrets'] {
  const entries = Object.entries(all ?? {}).map(([name, definition]) => {
    const { file, environment } = definition ?? {};
    const found = defined({
      file: file && rebased(file, scope),
      content: environment && scope.lookup(environment),
    });
    return [name, { ...definition, ...found }] as const;
  });
  return Object.fromEntries(entries);
}

/** The translation reports an env file that is missing. */
async function variablesOf(
  { env_file = [], environment = {} }: ComposeService,
  scope: Scope,
): Promise<Record<string, string>> {
  const files: Dotenv[] = [];
  for (const { path, format } of env_file)
    for (const file of await existing([path], scope)) files.push({ ...file, isRaw: format === 'raw' });
  const own = new Map(Object.entries(environment));
  const all = new Map([
    ...parseDotenvs(files, (name) => scope.lookup(name) ?? own.get(name) ?? undefined),
    ...own,
  ]);
  return Object.fromEntries([...all].flatMap(([name, value]) => (value === null ? [] : [[name, value]])));
}
