/** Translates a Compose project into the data of `holdfast.yaml`. Pure. */
import { posix } from 'node:path';
import { defined, entriesOf } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { databaseUrlFor } from '../database-url.ts';
import type { FolderFacts } from '../folder-facts.ts';
import { NO_COMMAND } from '../init-file.ts';
import { freeName, FRONT_NAMES, recognise, toLabel, type AppGuess } from '../recognise.ts';
import { RUNS_ONCE } from '../schedulers.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { ComposeSecrets } from './compose-secrets.ts';
import { liveDatabase } from './database-use.ts';
import { isTool } from './known-images.ts';
import { runsOnce, translateOneShots } from './one-shots.ts';
import { keptServices, hostsOf } from './kept-services.ts';
import { rewrittenServices } from './translate-addresses.ts';
import { buildCommand, buildOf, imageOf, runOf } from './translate-build.ts';
import { translateDatabase } from './translate-database.ts';
import { translateService } from './translate-service.ts';
import { noteOtherKeys, type Keys, type Note, type KeptService, type ServiceContext } from './translation.ts';

const FIRST_UNPRIVILEGED_PORT = 1024;
const DEFAULT_ROUTER_PORT = 8080;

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
  const databaseName = database && liveDatabase(found, database, facts.sources);
  const tasks = found.filter((service) => runsOnce(service, found));
  const services = found.filter((service) => !tasks.includes(service));
  const front = frontOf(services);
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
    database,
    databaseName,
    allHosts,
    secrets,
    volumeName: volumeNamer(),
  };
  const contextOf = (service: KeptService): ServiceContext => {
    const context = {
      ...shared,
      service,
      note: within(service, note),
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
  const file = {
    name: guess.name,
    services: translated,
    ...entryPoint(front ?? services.find(({ isHttp }) => isHttp), services),
    ...defined({ database: database && translateDatabase(contextOf(database)), migrations }),
  };
  return {
    file: needsFolderServices(found, guess)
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
      ...defined({ publish: publishedPort(context, service === front) }),
    };
  }
  return { translated, builds: [...builds] };
}

/** With `build`, only an image that Compose names is kept, and only if it has the code. */
function imageKeys(image: string, build: Keys | undefined, { source }: KeptService): Keys {
  const isKept = build === undefined || (source.image !== undefined && build['copy'] === undefined);
  return defined({ image: isKept ? image : undefined, build });
}

/** The router takes the front's port. Other HTTP ports stay open, but a cache or a queue is usually published only for developers. */
function publishedPort({ service, note }: ServiceContext, isFront: boolean): number | undefined {
  const { port, published, isLocal } = service.ports[0] ?? {};
  if (published === undefined) return undefined;
  if (!isFront && service.isHttp && isLocal !== true) return published;
  if (!isFront) note('ports', `${port} is open only to other services; \`publish\` opens it to users`);
  else if (published < FIRST_UNPRIVILEGED_PORT)
    note('ports', `users connect to the router, and not to port ${published}; see \`router\``);
  return undefined;
}

/** Many projects use Compose only for the database and a cache, and run their own code from the folder. */
function needsFolderServices(services: readonly KeptService[], guess: AppGuess): boolean {
  if (services.some(({ source }) => source.build !== undefined) || frontOf(services) !== undefined)
    return false;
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

function frontOf(services: readonly KeptService[]): KeptService | undefined {
  const rank = ({ ports, name }: KeptService): number =>
    (ports[0]?.published === undefined ? 2 : 0) +
    (FRONT_NAMES.includes(name) || ports[0]?.port === 80 ? 0 : 1);
  return services
    .filter((service) => service.isHttp && !isTool(service.image))
    .toSorted((a, b) => rank(a) - rank(b))[0];
}

/** A machine's router keeps its default port if the published one would need root, unless another service has that. */
function entryPoint(front: KeptService | undefined, services: readonly KeptService[]): Keys {
  if (front === undefined) return {};
  const routes = { '/': front.name };
  const own = front.ports[0]?.published ?? 0;
  if (own >= FIRST_UNPRIVILEGED_PORT) return { routes, router: { port: own } };
  const taken = new Set(services.flatMap(({ ports }) => ports.map(({ published }) => published)));
  let port = DEFAULT_ROUTER_PORT;
  while (taken.has(port)) port += 1;
  return port === DEFAULT_ROUTER_PORT ? { routes } : { routes, router: { port } };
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
  const migrations = unlessEmpty(defined({ path: guess.migrations, run: guess.migrate }));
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
