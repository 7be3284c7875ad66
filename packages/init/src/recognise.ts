/**
 * Guesses an application's structure from its folder, for `init`. Every name that it produces is valid in the schema,
 * whatever the folders and packages are called. Pure.
 */
import { defined } from '@holdfast/base';
import { isFreeDatabaseName } from '@holdfast/mariadb/options';
import { defaultDatabaseName } from '@holdfast/spec/parse';
import { COMPONENT_NAMES } from '@holdfast/spec/schema';
import type { FolderFacts, ProgramFacts, ServiceGuess } from './folder-facts.ts';
import { namesMariadb, recogniseFramework } from './recognise-framework.ts';
import { hasEmbeddedScheduler, isScheduler } from './schedulers.ts';

export interface AppGuess {
  readonly name: string;
  /** The service that gets `/` comes first. */
  readonly services: readonly [ServiceGuess, ...ServiceGuess[]];
  readonly hasDatabase: boolean;
  /** The folder of migration files. */
  readonly migrations?: string;
  /** A migration command to run instead of files. */
  readonly migrate?: string;
}

const ENTRY_FILES = ['main', 'index', 'server', 'app'].flatMap((stem) =>
  ['ts', 'js', 'mts', 'mjs'].map((ending) => `${stem}.${ending}`),
);

/** Folders that do not usually contain a separate service. */
const NOT_SERVICES: ReadonlySet<string> = new Set(
  'src lib dist build out bench test tests __tests__ e2e docs scripts tools bin public static assets config coverage migrations shared common types node_modules vendor examples'.split(
    ' ',
  ),
);

export const FRONT_NAMES: readonly string[] = [
  'web',
  'www',
  'frontend',
  'site',
  'ui',
  'app',
  'main',
  'gateway',
];
const MARIADB_CLIENTS: readonly string[] = ['mysql2', 'mysql', 'mariadb', '@prisma/adapter-mariadb'];
const PRISMA: readonly string[] = ['prisma', '@prisma/client'];
/** Clients of other databases. With one of these, a Prisma dependency does not imply MariaDB. */
const OTHER_CLIENTS: readonly string[] = [
  'pg',
  '@prisma/adapter-pg',
  'better-sqlite3',
  'sqlite3',
  'mongodb',
  'mongoose',
];

/** Returns the most likely application in a folder. */
export function recognise(facts: FolderFacts): AppGuess {
  const [migrations] = facts.migrationFolders.filter(isPlainPath);
  const hasDatabase = migrations !== undefined || usesMariadb(facts) || namesMariadb(facts);
  const name = appName(facts);
  const framework = recogniseFramework(facts, nameAlone(name));
  const services = withSchedulers(framework?.services ?? frontFirst(servicesOf(facts, name), name), facts);
  const migrate = framework?.migrate ?? (hasDatabase ? prismaCommand(facts) : undefined);
  return {
    name,
    services,
    hasDatabase,
    ...(migrations === undefined ? defined({ migrate }) : { migrations: `./${migrations}` }),
  };
}

/** A scheduling library of the whole project belongs to its scheduler process. Without one, any service may use it. */
function withSchedulers([first, ...others]: AppGuess['services'], facts: FolderFacts): AppGuess['services'] {
  const schedules = ({ name, run = '' }: ServiceGuess): boolean => {
    const script = /^(?:npm|yarn|pnpm) (?:run )?(\S+)/.exec(run)?.[1] ?? '';
    return isScheduler(others.length === 0 ? '' : name, run, facts.package?.scripts[script]);
  };
  const mayBeAnywhere = hasEmbeddedScheduler(facts) && ![first, ...others].some(schedules);
  const marked = (service: ServiceGuess): ServiceGuess =>
    mayBeAnywhere || schedules(service) ? { ...service, runsOnce: true } : service;
  return [marked(first), ...others.map(marked)];
}

/** Returns the name for an application's only service. */
function nameAlone(appName: string): string {
  return COMPONENT_NAMES.includes(appName) ? 'app' : appName;
}

function prismaCommand({ subfolders, package: own }: FolderFacts): string | undefined {
  const hasSchema = subfolders.some(
    ({ path, files }) => path === 'prisma' && files.includes('schema.prisma'),
  );
  const isUsed = PRISMA.some((name) => own?.dependencies.includes(name));
  return hasSchema && isUsed ? 'npx prisma migrate deploy' : undefined;
}

/** Returns a name that is also valid for a database, in case one is added later. */
function appName(facts: FolderFacts): string {
  const packageName = facts.package?.name?.replace(/^@[^/]*\//, '') ?? '';
  const name = toLabel(facts.projectName ?? packageName) ?? toLabel(facts.folderName) ?? 'app';
  return isFreeDatabaseName(defaultDatabaseName(name)) ? name : `app-${name}`;
}

/** Half of the limit for an application's name plus a service's. */
const LONGEST_NAME = 22;

/** Converts text to the closest valid name, or to undefined if it has no letter. */
export function toLabel(text: string): string | undefined {
  const label = text
    .normalize('NFKD')
    .replace(/\p{Mark}/gu, '')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .replace(/^[^a-z]+/, '')
    .slice(0, LONGEST_NAME)
    .replace(/-+$/, '');
  return label === '' ? undefined : label;
}

function servicesOf(facts: FolderFacts, appName: string): [ServiceGuess, ...ServiceGuess[]] {
  const own = commandIn('', facts, facts);
  const [first, ...others] = facts.subfolders.flatMap((folder) =>
    subfolderService(folder, own !== undefined, facts),
  );
  if (first !== undefined && others.length > 0) return withDistinctNames([first, ...others]);
  if (own === undefined && first !== undefined) return [first];
  const name = nameAlone(appName);
  return [own === undefined ? { name } : { name, run: own }];
}

/** If the root has its own start command, a subfolder without a `package.json` is a module, not a service. */
function subfolderService(
  folder: ProgramFacts & { readonly path: string },
  rootStarts: boolean,
  facts: FolderFacts,
): ServiceGuess[] {
  const base = folder.path.split('/').at(-1) ?? '';
  const name = toLabel(base);
  if (
    name === undefined ||
    COMPONENT_NAMES.includes(name) ||
    NOT_SERVICES.has(base) ||
    !isPlainPath(folder.path)
  )
    return [];
  if (rootStarts && folder.package === undefined) return [];
  const run = commandIn(folder.path, folder, facts);
  return run === undefined ? [] : [{ name, run, ...schedulingOf(folder) }];
}

function schedulingOf(program: ProgramFacts): Pick<ServiceGuess, 'runsOnce'> {
  return hasEmbeddedScheduler(program) || isScheduler(program.package?.scripts['start'])
    ? { runsOnce: true }
    : {};
}

/** Returns the command that starts the program in `path` (empty for the root), to be run from the root. */
function commandIn(path: string, program: ProgramFacts, facts: FolderFacts): string | undefined {
  const start = program.package?.scripts['start'];
  if (start !== undefined) return path === '' ? rootStart(start, facts) : `npm --prefix ${path} start`;
  const main = program.package?.main?.replace(/^\.\//, '');
  const entry = [main, ...ENTRY_FILES].find((file) => file !== undefined && program.files.includes(file));
  if (entry === undefined || !isPlainPath(entry)) return undefined;
  return `node ${path === '' ? entry : `${path}/${entry}`}`;
}

/** A plain `node` command is run directly, so that signals do not have to pass through npm, provided that its file exists. */
function rootStart(start: string, facts: FolderFacts): string {
  const isPlainNode = /^node [\w ./=:@-]+$/.test(start) && facts.package?.scripts['prestart'] === undefined;
  const script = start.split(' ').findLast((word) => /\.[cm]?[jt]s$/.test(word)) ?? '';
  return isPlainNode && hasFile(facts, script) ? start : 'npm start';
}

/** Returns whether a file was seen in the folder, or in one of the subfolders that are inspected. */
export function hasFile({ files, subfolders }: FolderFacts, path: string): boolean {
  const nested = subfolders.flatMap((folder) => folder.files.map((file) => `${folder.path}/${file}`));
  return [...files, ...nested].includes(path.replace(/^\.\//, ''));
}

/** Whether the path needs no shell quoting. */
function isPlainPath(path: string): boolean {
  return /^[\w./@-]+$/.test(path) && !path.startsWith('-');
}

function withDistinctNames(
  services: readonly [ServiceGuess, ...ServiceGuess[]],
): [ServiceGuess, ...ServiceGuess[]] {
  const [first, ...others] = services;
  const distinct: [ServiceGuess, ...ServiceGuess[]] = [first];
  for (const service of others) {
    const taken = new Set(distinct.map(({ name }) => name));
    distinct.push({ ...service, name: freeName(service.name, taken) });
  }
  return distinct;
}

export function freeName(name: string, taken: ReadonlySet<string>): string {
  if (!taken.has(name)) return name;
  for (let count = 2; ; count += 1) {
    const numbered = `${name.slice(0, LONGEST_NAME - 6)}-${count}`;
    if (!taken.has(numbered)) return numbered;
  }
}

function frontFirst(
  services: [ServiceGuess, ...ServiceGuess[]],
  appName: string,
): [ServiceGuess, ...ServiceGuess[]] {
  const isFront = ({ name }: ServiceGuess): boolean => name === appName || FRONT_NAMES.includes(name);
  const front = services.find(isFront) ?? services[0];
  return [front, ...services.filter((service) => service !== front)];
}

function usesMariadb(facts: FolderFacts): boolean {
  const all = [facts, ...facts.subfolders].flatMap((program) => program.package?.dependencies ?? []);
  const has = (names: readonly string[]): boolean => names.some((name) => all.includes(name));
  return has(MARIADB_CLIENTS) || (has(PRISMA) && !has(OTHER_CLIENTS));
}
