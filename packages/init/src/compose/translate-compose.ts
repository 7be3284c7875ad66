/** Translates a Compose project into the data of `holdfast.yaml`. Pure. */
import { posix } from 'node:path';
import { defined, entriesOf } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { databaseUrlFor } from '../database-url.ts';
import type { FolderFacts } from '../folder-facts.ts';
import { NO_COMMAND } from '../init-file.ts';
import { freeName, recognise, toLabel, type AppGuess } from '../recognise.ts';
import { RUNS_ONCE } from '../schedulers.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { ComposeSecrets } from './compose-secrets.ts';
import { databaseAccess } from './database-access.ts';
import { isFlyway, isTool } from './known-images.ts';
import { runsOnce, translateOneShots } from './one-shots.ts';
import { keptServices, hostsOf } from './kept-services.ts';
import { databasesOn } from './project-databases.ts';
import { rewrittenServices } from './translate-addresses.ts';
import { buildCommand, buildOf, imageOf, runOf } from './translate-build.ts';
import { translateDatabase } from './translate-database.ts';
import { entryOf } from './translate-entry.ts';
import { translateService } from './translate-service.ts';
import {
  noteOtherKeys,
  type Databases,
  type Keys,
  type Note,
  type KeptService,
  type ServiceContext,
} from './translation.ts';

const NO_DATABASES: Databases = {
  main: undefined,
  managed: new Map(),
  refused: [],
  usedBy: new Map(),
  reachedBy: new Map(),
};

export interface Translated {
  readonly file: Keys;
  /** The commands for the images that `holdfast deploy` cannot build. */
  readonly builds: readonly string[];
  readonly secrets: ComposeSecrets;
}

export function translateCompose(facts: ComposeFacts, folder: FolderFacts, note: Note): Translated {
  noteProject(facts, note);
  const guess = recognise({ ...folder, ...nameFacts(facts) });
  const found = keptServices(facts, note);
  const database = found.find(({ isDatabase }) => isDatabase);
  const tasks = found.filter((service) => runsOnce(service, found));
  const services = found.filter((service) => !tasks.includes(service));
  const named = database ? databasesOn(database, found, facts, guess.name) : NO_DATABASES;
  const databases = database
    ? { ...named, reachedBy: databaseAccess(database, services, tasks, named) }
    : NO_DATABASES;
  const entry = entryOf(services, note);
  const { front } = entry;
  const fitsMachine = services.every(
    (service) => service.isDatabase || runOf(service, service === front, folder) !== undefined,
  );
  const all = Object.entries(facts.compose.services ?? {});
  const allHosts = all.flatMap(([name, source]) => hostsOf(name, source, all));
  const secrets = new ComposeSecrets(guess.name);
  const shared = {
    app: guess.name,
    services,
    facts,
    entry,
    database,
    databases,
    allHosts,
    secrets,
    volumeName: volumeNamer(),
  };
  const contextOf = (service: KeptService): ServiceContext => {
    const context = {
      ...shared,
      service,
      note: within(service, note),
      reached: databases.reachedBy.get(service) ?? [],
      env: {},
      rewritten: [],
      provided: new Set<string>(),
    };
    return fitsMachine && !service.isDatabase
      ? { ...context, rewritten: rewrittenServices(context) }
      : context;
  };
  const contexts = services.filter(({ isDatabase }) => !isDatabase).map(contextOf);
  const migrations = translateOneShots(tasks.map(contextOf), contexts);
  const { translated, builds } = translateServices(contexts, front, folder);
  const [main = ''] = databases.managed.keys();
  const file = {
    name: guess.name,
    services: translated,
    ...entry.keys,
    ...defined({
      database: database && translateDatabase(contextOf(database), migrations),
      migrations: migrations.get(main),
    }),
  };
  return {
    file: needsFolderServices(
      found.filter(({ image }) => !isFlyway(image)),
      guess,
    )
      ? withFolderServices(file, guess, database && databaseUrlFor(folder))
      : file,
    builds,
    secrets,
  };
}

function translateServices(
  contexts: readonly ServiceContext[],
  front: KeptService | undefined,
  folder: FolderFacts,
): { translated: Keys; builds: string[] } {
  const builds = new Set<string>();
  const translated: Keys = {};
  for (const context of contexts) {
    const { service } = context;
    const image = imageOf(context.app, context);
    const build = buildOf(context);
    const commands =
      service.source.build === undefined ? [] : buildCommand(image, service.source.build, context);
    if (build === undefined) for (const command of commands) builds.add(command);
    const keys = translateService(context, folder);
    // A machine does not resolve the database's old names, so code that depends on them runs only on a cluster.
    const run = keys['databaseVariables'] === 'none' ? undefined : runOf(service, service === front, folder);
    translated[service.name] = {
      ...imageKeys(image, build, service),
      ...defined({ run }),
      ...keys,
    };
  }
  return { translated, builds: [...builds] };
}

/** With `build`, only an image that Compose names is kept, and only if it has the code. */
function imageKeys(image: string, build: Keys | undefined, { source }: KeptService): Keys {
  const isKept = build === undefined || (source.image !== undefined && build['copy'] === undefined);
  return defined({ image: isKept ? image : undefined, build });
}

/** Many projects use Compose only for the database and a cache, and run their own code from the folder. */
function needsFolderServices(services: readonly KeptService[], guess: AppGuess): boolean {
  const isApplication = ({ source, image, isHttp, ports }: KeptService): boolean =>
    source.build !== undefined || (!isTool(image) && (isHttp || ports.some(({ isTls }) => isTls)));
  if (services.some(isApplication)) return false;
  return guess.services[0].run !== undefined || services.every(({ isDatabase }) => isDatabase);
}

function nameFacts({ compose: { name = '' } }: ComposeFacts): Partial<FolderFacts> {
  return toLabel(name) === undefined || hasPlaceholder(name) ? {} : { projectName: name };
}

function within({ composeName }: KeptService, note: Note): Note {
  return (path, message) => note(`services.${composeName}${path === '' ? '' : `.${path}`}`, message);
}

function noteProject({ compose, unread, fromShell }: ComposeFacts, note: Note): void {
  if (Object.keys(compose.services ?? {}).length === 0)
    note('services', 'there are none, so the service is a guess from the folder');
  if (fromShell.length > 0) note(fromShell.join(', '), 'taken from your shell');
  for (const name of unread) note(name, 'not read');
  noteOtherKeys(compose, ['version', 'name', 'services', 'volumes', 'secrets', 'configs'], '', note);
  for (const [name, volume] of Object.entries(compose.volumes ?? {}))
    noteOtherKeys(volume ?? {}, [], `volumes.${name}`, note);
}

/** Mounts with the same source share a volume. */
function volumeNamer(): (source: string) => string {
  const names = new Map<string, string>();
  return (source) => {
    // The folder ./data is not the volume called data.
    const key = `${source.startsWith('.') ? './' : ''}${posix.normalize(source).replace(/\/$/, '')}`;
    const label = toLabel(posix.basename(key).slice(0, 20)) ?? 'data';
    return names.getOrInsertComputed(key, () => freeName(label, new Set(names.values())));
  };
}

/** @param template the form of `DATABASE_URL` that they need */
function withFolderServices(file: Keys, guess: AppGuess, template: string | undefined): Keys {
  const translated: Keys = Object.fromEntries(entriesOf(file['services']));
  const routes: Keys = {};
  for (const [
    index,
    { name, run = NO_COMMAND, ready, isWorker, runsOnce: isAlone },
  ] of guess.services.entries()) {
    const free = freeName(name, new Set(Object.keys(translated)));
    translated[free] = {
      run,
      ...(isWorker === true ? { port: 'none' } : defined({ health: ready && { ready } })),
      ...defined({ env: template && { DATABASE_URL: { template } } }),
      ...(isAlone ? structuredClone(RUNS_ONCE) : {}),
    };
    if (isWorker !== true) routes[index === 0 ? '/' : `/${free}`] = free;
  }
  const migrations =
    file['migrations'] ?? unlessEmpty(defined({ path: guess.migrations, run: guess.migrate }));
  // Code that ran on the host, outside Compose, never used the containers' host names.
  const kept = entriesOf(file['database']).filter(
    ([key]) => !['hostNames', 'hostPort', 'logins'].includes(key),
  );
  const name = file['name'];
  const database = unlessEmpty(Object.fromEntries(kept));
  return {
    name,
    services: translated,
    routes,
    ...(database === undefined ? {} : defined({ database, migrations })),
  };
}
