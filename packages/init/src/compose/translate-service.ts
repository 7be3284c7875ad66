/** Translates one Compose service. Pure. */
import { posix } from 'node:path';
import { defined, entriesOf, valueAt } from '@holdfast/base';
import { unlessEmpty } from '@holdfast/spec/parse';
import { databaseUrlFor } from '../database-url.ts';
import type { FolderFacts, ProgramFacts } from '../folder-facts.ts';
import { hasEmbeddedScheduler, isScheduler, RUNS_ONCE } from '../schedulers.ts';
import { SERVICE_KEYS } from './project/compose-schema.ts';
import { databasesOf, pointsAt } from './database-use.ts';
import { hasNoDatabaseClient, isTool } from './known-images.ts';
import { isPlainTcp, textsOf } from './peers.ts';
import { noteCode } from './translate-code.ts';
import { translateEnvironment } from './translate-environment.ts';
import { translateHealth } from './translate-health.ts';
import { translateFiles, translateVolumes } from './translate-mounts.ts';
import { translateProcess } from './translate-process.ts';
import { noteOtherKeys, type Keys, type Peer, type ServiceContext } from './translation.ts';

export function translateService(context: ServiceContext, folder: FolderFacts): Keys {
  const { env } = context;
  noteDifferences(context);
  noteCode(context);
  const envFrom = translateEnvironment(context);
  // React's development server exits when its input closes, unless CI is set.
  if (
    context.peer.source['stdin_open'] === 'true' &&
    programOf(context.peer, folder)?.package?.dependencies.includes('react-scripts')
  )
    env['CI'] ??= { value: 'true' };
  const process = translateProcess(context);
  const health = translateHealth(context);
  const volumes = translateVolumes(context);
  const files = translateFiles(context);
  const needed = neededPeers(context);
  const account = translateAccount(context, folder);
  return {
    ...process,
    ...translatePorts(context),
    ...defined({
      hostNames: hostNamesOf(context),
      health,
      env: unlessEmpty(env),
      envFrom: unlessEmpty(envFrom),
      files: unlessEmpty(files),
      volumes: unlessEmpty(volumes),
      dependsOn: unlessEmpty(needed.flatMap(({ isDatabase, name }) => (isDatabase ? [] : [name]))),
      ...account,
      resources: translateResources(context),
    }),
    ...translateInstances(context, folder, Object.keys(volumes).length > 0),
  };
}

/** A service that is alone needs its names only if it uses one itself. */
function hostNamesOf({ peer, peers }: ServiceContext): string[] | undefined {
  const isNamed =
    peers.some((other) => other !== peer && !other.isDatabase) ||
    textsOf(peer).some((text) => pointsAt(text, peer));
  return peer.ports.length > 0 && isNamed ? [...new Set(peer.hosts)] : undefined;
}

/** A service keeps what it had under Compose: a login that may create its own tables, and no variables but its own. */
function translateAccount(context: ServiceContext, folder: FolderFacts): Keys {
  const { database, provided, env } = context;
  if (database === undefined) return {};
  if (!mayUseDatabase(context, database)) return { databaseAccount: false };
  for (const name of new Set(databasesOf(context.peer, database)))
    if (name !== context.databaseName)
      context.note(
        '',
        `names the database ${name}, which Holdfast does not create; it needs a server or an application of its own`,
      );
  if (![...provided].some((name) => name.startsWith('DATABASE_')))
    return { changesSchema: true, databaseVariables: 'none' };
  // The rewritten variables come with Holdfast's DATABASE_URL, which a framework may prefer to them.
  const template = databaseUrlFor(folder);
  if (template !== undefined) env['DATABASE_URL'] ??= { template };
  return { changesSchema: true };
}

/** The project's own code may have the address anywhere. It gets in only with the password, as before. */
function mayUseDatabase({ peer, peers, note }: ServiceContext, database: Peer): boolean {
  const isClient = (one: Peer): boolean =>
    textsOf(one).some((text) => pointsAt(text, database)) ||
    (!hasNoDatabaseClient(one.image) && neededPeers({ peer: one, peers }).includes(database));
  if (peer.isServer) return false;
  if (peer.source.build !== undefined || isClient(peer) || /phpmyadmin|adminer/.test(peer.image.name))
    return true;
  if (hasNoDatabaseClient(peer.image)) return false;
  const showsClient = peers.some((other) => !other.isServer && !isTool(other.image) && isClient(other));
  if (showsClient)
    note(
      '',
      'shows no use of the database, so it gets no account; if it needs one, remove `databaseAccount`',
    );
  return !showsClient;
}

function noteDifferences({ peer: { source, image, ports, isServer }, note }: ServiceContext): void {
  noteOtherKeys(source, SERVICE_KEYS, '', note);
  const { restart = ports.length === 0 ? 'no' : 'always' } = source;
  if (!/always|unless/.test(restart))
    note(
      'restart',
      'Holdfast restarts it whenever it exits; if it should run once, remove it and use `jobs` or `migrations.run`',
    );
  if (isServer)
    note(
      '',
      'is a second MariaDB or MySQL server, so it stays a container, without the backups and failover of `database`',
    );
  if (image.problem !== undefined && image.name !== '')
    note(
      'image',
      `${image.name} may declare a user, ports, volumes, variables or a health check that are missing here: ${image.problem}`,
    );
}

function neededPeers({ peer: { source }, peers }: Pick<ServiceContext, 'peer' | 'peers'>): Peer[] {
  const names = [
    ...Object.keys(source.depends_on ?? {}),
    ...(source.links ?? []).map((link) => link.split(':')[0]),
  ];
  return peers.filter(({ composeName }) => names.includes(composeName));
}

function translatePorts({ peer, note }: ServiceContext): Keys {
  const { ports = [], expose = [] } = peer.source;
  for (const { target } of [...ports, ...expose].filter((port) => !isPlainTcp(port)))
    note('ports', `${target} is left out, because it is not a single TCP port`);
  for (const { target, published = '' } of ports)
    if (!/^\d*$/.test(published))
      note('ports', `${target} is not published as ${published}, which is not a number`);
  const [main, ...others] = peer.ports;
  if (main === undefined) {
    note('', 'became a worker, because no port is known; if it listens, set `port`');
    return { port: 'none' };
  }
  const named = others.map(({ name = '', port, published, isLocal }): [string, Keys] => {
    if (isLocal === true) note('ports', `${port} is not published, because only the host could reach it`);
    return [name, { port, ...defined({ publish: isLocal === true ? undefined : published }) }];
  });
  return {
    port: main.port,
    ...(peer.isHttp ? {} : { protocol: 'tcp' }),
    ...defined({ ports: unlessEmpty(Object.fromEntries(named)) }),
  };
}

/** Compose runs one container, and stops it before it starts the next. A program with data may depend on both. */
function translateInstances({ peer, note }: ServiceContext, folder: FolderFacts, hasVolumes: boolean): Keys {
  const min = Number(valueAt(peer.source.deploy, 'replicas') ?? peer.source.scale ?? 1);
  const schedules = runsScheduler(peer);
  if (schedules && min > 1)
    note(
      '',
      `has 1 instance instead of ${min}, because each would repeat the scheduled work; to scale it, move the scheduler to a service of its own`,
    );
  const isAlone = min === 1 && (hasVolumes || !peer.isHttp || buildsScheduler(peer, folder));
  return schedules || isAlone ? structuredClone(RUNS_ONCE) : { instances: { min } };
}

function runsScheduler({ composeName, image, source }: Peer): boolean {
  const { entrypoint = [], command = entrypoint.length > 0 ? [] : (image.Cmd ?? []) } = source;
  return isScheduler(composeName, image.name.split('/').at(-1), ...entrypoint, ...command);
}

function programOf({ source: { build } }: Peer, folder: FolderFacts): ProgramFacts | undefined {
  if (build === undefined) return undefined;
  const context = posix.relative('.', build.context ?? '.');
  return context === '' ? folder : folder.subfolders.find(({ path }) => path === context);
}

function buildsScheduler(peer: Peer, folder: FolderFacts): boolean {
  const program = programOf(peer, folder);
  return program !== undefined && hasEmbeddedScheduler(program);
}

function translateResources({ peer: { source }, note }: ServiceContext): Keys | undefined {
  const { deploy = {} } = source;
  noteOtherKeys(deploy, ['replicas', 'resources'], 'deploy', note);
  const amounts = (kind: string, fallback: Keys): Keys => {
    const given: Keys = { ...fallback, ...Object.fromEntries(entriesOf(valueAt(deploy, 'resources', kind))) };
    noteOtherKeys(given, ['cpus', 'memory'], `deploy.resources.${kind}`, note);
    return defined({
      cpu: given['cpus'],
      memory: typeof given['memory'] === 'string' ? toSize(given['memory']) : undefined,
    });
  };
  const limits = unlessEmpty(amounts('limits', { cpus: source.cpus, memory: source.mem_limit }));
  return unlessEmpty({ ...amounts('reservations', {}), ...defined({ limits }) });
}

/** Compose's units are binary, whatever their spelling. */
function toSize(size: string): string {
  const [, amount, unit = ''] = /^([\d.]+)\s*([kmg]?)i?b?$/i.exec(size) ?? [];
  const power = unit === '' ? 0 : 'kmg'.indexOf(unit.toLowerCase()) + 1;
  return amount === undefined ? size : `${Math.ceil(Number(amount) * 1024 ** (power - 2))}Mi`;
}
