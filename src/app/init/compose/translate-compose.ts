/** Translates a Compose project into the data of `holdfast.yaml`. Pure. */
import { posix } from 'node:path';
import { defined } from '../../../base/defined.ts';
import { entriesOf } from '../../../base/raw-value.ts';
import { shellWord } from '../../../base/shell-command.ts';
import { build as buildSchema } from '../../schema/service-schema.ts';
import { unlessEmpty } from '../../to-service.ts';
import type { FolderFacts } from '../folder-facts.ts';
import { NO_COMMAND } from '../init-file.ts';
import { freeName, FRONT_NAMES, hasFile, recognise, toLabel, type AppGuess } from '../recognise.ts';
import type { ComposeService } from './compose-schema.ts';
import { dockerfileOf, type ComposeFacts } from './inspect-compose.ts';
import { hasPlaceholder, isSecretName, rewrite } from './interpolate.ts';
import { findPeers } from './peers.ts';
import { withoutInlineSecrets } from './translate-environment.ts';
import { translateService } from './translate-service.ts';
import { noteOtherKeys, type Keys, type Note, type Peer, type ServiceContext } from './translation.ts';

const FIRST_UNPRIVILEGED_PORT = 1024;

export interface Translated {
  readonly file: Keys;
  /** The commands for the images that `holdfast deploy` cannot build. */
  readonly builds: readonly string[];
}

export function translateCompose(facts: ComposeFacts, folder: FolderFacts, note: Note): Translated {
  noteProject(facts, note);
  const peers = findPeers(facts, note);
  const guess = recognise({ ...folder, ...nameFacts(facts) });
  const front = frontOf(peers);
  const volumeName = volumeNamer();
  const builds = new Set<string>();
  const services: Keys = {};
  for (const peer of peers.filter(({ isDatabase }) => !isDatabase)) {
    const context: ServiceContext = { peer, peers, facts, note: within(peer, note), env: {}, volumeName };
    const image = imageOf(guess.name, context);
    const build = buildOf(context);
    const commands = peer.source.build === undefined ? [] : buildCommand(image, peer.source.build, context);
    if (build === undefined) for (const command of commands) builds.add(command);
    notePublished(context, peer === front);
    services[peer.name] = {
      ...imageKeys(image, build, peer),
      ...defined({ run: runOf(peer, peer === front, folder) }),
      ...translateService(context),
    };
  }
  const database = peers.find(({ isDatabase }) => isDatabase);
  const file = {
    name: guess.name,
    services,
    ...entryPoint(front ?? peers.find(({ isHttp }) => isHttp)),
    ...defined({ database: database && translateDatabase(database, within(database, note)) }),
  };
  return {
    file: needsFolderServices(peers, guess) ? withFolderServices(file, guess) : file,
    builds: [...builds],
  };
}

/** With `build`, only an image that Compose names is kept. */
function imageKeys(image: string, build: Keys | undefined, { source }: Peer): Keys {
  return defined({ image: build === undefined || source.image !== undefined ? image : undefined, build });
}

function notePublished({ peer, note }: ServiceContext, isFront: boolean): void {
  const { port, published } = peer.ports[0] ?? {};
  if (published === undefined) return;
  if (!isFront)
    note('ports', `${port} is open only to other services${peer.isHttp ? '; add a route for users' : ''}`);
  else if (published < FIRST_UNPRIVILEGED_PORT)
    note('ports', `users connect to the router, and not to port ${published}; see \`router\``);
}

/** Many projects use Compose only for the database and a cache, and run their own code from the folder. */
function needsFolderServices(peers: readonly Peer[], guess: AppGuess): boolean {
  if (peers.some(({ source }) => source.build !== undefined) || frontOf(peers) !== undefined) return false;
  return guess.services[0].run !== undefined || peers.every(({ isDatabase }) => isDatabase);
}

function nameFacts({ compose: { name = '' } }: ComposeFacts): Partial<FolderFacts> {
  return toLabel(name) === undefined || hasPlaceholder(name) ? {} : { projectName: name };
}

function within({ composeName }: Peer, note: Note): Note {
  return (path, message) => note(`services.${composeName}${path === '' ? '' : `.${path}`}`, message);
}

function noteProject({ compose, unread }: ComposeFacts, note: Note): void {
  if (Object.keys(compose.services ?? {}).length === 0)
    note('services', 'there are none, so the service is a guess from the folder');
  for (const name of unread) note(name, 'not read');
  noteOtherKeys(compose, ['version', 'name', 'services', 'volumes', 'secrets', 'configs'], '', note);
  for (const [name, volume] of Object.entries(compose.volumes ?? {}))
    noteOtherKeys(volume ?? {}, [], `volumes.${name}`, note);
}

/** A tool for developers becomes the entry point only if nothing else can. */
function isTool({ source: { image = '' } }: Peer): boolean {
  return /phpmyadmin|adminer|mailhog|mailpit|maildev|minio|meilisearch|elasticsearch|traefik/.test(image);
}

function frontOf(peers: readonly Peer[]): Peer | undefined {
  const rank = ({ ports, name }: Peer): number =>
    (ports[0]?.published === undefined ? 2 : 0) +
    (FRONT_NAMES.includes(name) || ports[0]?.port === 80 ? 0 : 1);
  return peers.filter((peer) => peer.isHttp && !isTool(peer)).toSorted((a, b) => rank(a) - rank(b))[0];
}

/** A machine's router keeps its default port if the published one would need root. */
function entryPoint(front: Peer | undefined): Keys {
  if (front === undefined) return {};
  const port = front.ports[0]?.published ?? 0;
  return { routes: { '/': front.name }, ...(port < FIRST_UNPRIVILEGED_PORT ? {} : { router: { port } }) };
}

/** Mounts with the same source share a volume. */
function volumeNamer(): (source: string) => string {
  const names = new Map<string, string>();
  return (source) => {
    const key = posix.normalize(source).replace(/\/$/, '');
    const label = toLabel(posix.basename(key).slice(0, 20)) ?? 'data';
    const name = names.get(key) ?? freeName(label, new Set(names.values()));
    names.set(key, name);
    return name;
  };
}

function withFolderServices(file: Keys, guess: AppGuess): Keys {
  const services: Keys = Object.fromEntries(entriesOf(file['services']));
  const routes: Keys = {};
  for (const [index, { name, run = NO_COMMAND, ready, isWorker }] of guess.services.entries()) {
    const free = freeName(name, new Set(Object.keys(services)));
    services[free] = {
      run,
      ...(isWorker === true ? { port: 'none' } : defined({ health: ready && { ready } })),
    };
    if (isWorker !== true) routes[index === 0 ? '/' : `/${free}`] = free;
  }
  const migrations = unlessEmpty(defined({ path: guess.migrations, run: guess.migrate }));
  const { name, database } = file;
  return { name, services, routes, ...(database === undefined ? {} : defined({ database, migrations })) };
}

type Build = NonNullable<ComposeService['build']>;

/** Names the image of a service that Compose builds. Services with the same `build` share the image of the first. */
function imageOf(app: string, { peer, peers, note }: ServiceContext): string {
  const { image, build } = peer.source;
  const first = peers.find(({ source }) => JSON.stringify(source.build) === JSON.stringify(build)) ?? peer;
  const name = image ?? first.source.image ?? `${app}-${first.name}:1`;
  if (hasPlaceholder(name))
    note('image', `${name} uses a variable that has no value in .env; replace "unset"`);
  return rewrite(name, String, () => 'unset');
}

/** Returns the `build` key. There is none without the Dockerfile, or if an argument must stay out of the file. */
function buildOf({ peer, facts }: ServiceContext): Keys | undefined {
  const { build } = peer.source;
  if (build === undefined || !facts.dockerfiles.has(dockerfileOf(build))) return undefined;
  const { context = '.', dockerfile, target, args = {} } = build;
  if (Object.entries(args).some(([name, value]) => isFromShell(name, value))) return undefined;
  const keys = defined({ context, dockerfile, target, args: unlessEmpty(args) });
  return buildSchema.safeParse(keys).success ? keys : undefined;
}

function isFromShell(name: string, value: string): boolean {
  return isSecretName(name) || hasPlaceholder(withoutInlineSecrets(value, name));
}

/** Returns nothing if the Dockerfile does not exist. */
function buildCommand(image: string, build: Build, { facts, note }: ServiceContext): string[] {
  noteOtherKeys(build, ['context', 'dockerfile', 'target', 'args'], 'build', note);
  const { context = '.', dockerfile, target, args = {} } = build;
  if (!facts.dockerfiles.has(dockerfileOf(build))) {
    note('build', `${dockerfileOf(build)} does not exist, so the image ${image} must come from elsewhere`);
    return [];
  }
  // Without a value, Docker takes an argument from the shell.
  const options = Object.entries(args).flatMap(([name, value]) => [
    '--build-arg',
    isFromShell(name, value) ? name : `${name}=${value}`,
  ]);
  if (dockerfile !== undefined) options.push('--file', dockerfileOf(build));
  if (target !== undefined) options.push('--target', target);
  return [['docker', 'build', '--tag', image, ...options, context].map(shellWord).join(' ')];
}

/**
 * Returns the command that starts a service on a machine, if it is built from this folder. A server's own command is
 * of no use, because it listens on a fixed port.
 */
function runOf({ source, ports }: Peer, isFront: boolean, folder: FolderFacts): string | undefined {
  const { build, entrypoint = [], command = [] } = source;
  if (build === undefined || !/^\.\/?$/.test(build.context ?? '.')) return undefined;
  if (ports.length === 0) return workerRun([...entrypoint, ...command], folder);
  return isFront ? serverRun(folder) : undefined;
}

function serverRun(folder: FolderFacts): string | undefined {
  const [only, ...others] = recognise(folder).services.filter(({ isWorker }) => isWorker !== true);
  return others.length === 0 ? only?.run : undefined;
}

/** Only an interpreter with a script from the folder, and with plain options, is sure to mean the same outside a container. */
function workerRun(
  [program = '', script = '', ...rest]: readonly string[],
  folder: FolderFacts,
): string | undefined {
  const isPlain = rest.every((word) => /^[\w=:,-]+$/.test(word) && !isSecretName(word.split('=')[0] ?? ''));
  const isRunnable = /^\w+$/.test(program) && hasFile(folder, script) && isPlain;
  return isRunnable ? [program, script, ...rest].map(shellWord).join(' ') : undefined;
}

/** Holdfast has its own accounts, health checks and process for the server. */
const REPLACED_KEYS: readonly string[] = [
  'image',
  'restart',
  'healthcheck',
  'expose',
  'container_name',
  'hostname',
  'secrets',
];
const ACCOUNT_VARIABLE = /^(MYSQL|MARIADB)_(DATABASE|USER|\w*PASSWORD\w*|ROOT_HOST|AUTO_UPGRADE)(_FILE)?$/;

/** Options that only MySQL has, or that are not system variables. */
const NOT_SETTINGS =
  /^(default_authentication_plugin|mysql_native_password|innodb_file_format|innodb_large_prefix|user)$/;

/** Translates the MariaDB or MySQL service into `database`. */
function translateDatabase({ source, variables }: Peer, note: Note): Keys {
  note(
    '',
    'became `database`, an empty MariaDB with generated accounts; load a dump with `holdfast database import`',
  );
  noteLeftOut(source, note);
  const name = variables['MARIADB_DATABASE'] ?? variables['MYSQL_DATABASE'];
  return {
    topology: 'single',
    ...defined({
      name: name === undefined || hasPlaceholder(name) ? undefined : name,
      settings: unlessEmpty(toSettings(source.command ?? [], note)),
    }),
  };
}

function noteLeftOut(source: Peer['source'], note: Note): void {
  noteOtherKeys(source, [...REPLACED_KEYS, 'environment', 'env_file', 'command', 'volumes'], '', note);
  for (const name of Object.keys(source.environment ?? {}))
    if (!ACCOUNT_VARIABLE.test(name)) note(`environment.${name}`, 'left out');
  for (const { target } of source.volumes ?? [])
    if (!/^\/(var\/lib\/mysql|bitnami\/\w+)\/?$/.test(target))
      note(
        'volumes',
        `${target} is left out; use \`migrations\` for SQL files, and \`database.settings\` for options`,
      );
}

function toSettings(command: readonly string[], note: Note): Keys {
  const options = command.filter((word) => !/^(mysqld|mariadbd)$/.test(word));
  const entries = options.flatMap((word): [string, string][] => {
    const [, option = '', value] = /^--([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
    const name = option.replaceAll('-', '_');
    const isSetting = value !== undefined && !NOT_SETTINGS.test(name) && !isSecretName(name);
    if (isSetting && !hasPlaceholder(value) && !value.includes('_0900_')) return [[name, value]];
    note(
      'command',
      `${option === '' ? 'an argument' : `--${option}`} is left out; see \`database.settings\``,
    );
    return [];
  });
  return Object.fromEntries(entries);
}
