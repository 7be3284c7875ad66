/** Translates one Compose service. Pure. */
import { posix } from 'node:path';
import { defined } from '../../../base/defined.ts';
import { entriesOf, valueAt } from '../../../base/raw-value.ts';
import { DATABASE_PARTS } from '../../database-variables.ts';
import { unlessEmpty } from '../../to-service.ts';
import type { FolderFacts } from '../folder-facts.ts';
import { hasEmbeddedScheduler, isScheduler, RUNS_ONCE } from '../schedulers.ts';
import { SERVICE_KEYS } from './project/compose-schema.ts';
import { pointsAt } from './database-use.ts';
import { hasNoDatabaseClient, isTool } from './known-images.ts';
import { isPlainTcp, textsOf } from './peers.ts';
import { translateEnvironment } from './translate-environment.ts';
import { clusterHost } from './translate-addresses.ts';
import { translateHealth } from './translate-health.ts';
import { translateFiles, translateVolumes } from './translate-mounts.ts';
import { translateProcess } from './translate-process.ts';
import { noteOtherKeys, type Keys, type Peer, type ServiceContext } from './translation.ts';

export function translateService(context: ServiceContext, folder: FolderFacts): Keys {
  const { env } = context;
  noteDifferences(context);
  const envFrom = translateEnvironment(context);
  const process = translateProcess(context);
  const health = translateHealth(context);
  const [volumes, files] = [translateVolumes(context), translateFiles(context)];
  const needed = neededPeers(context);
  const account = translateAccount(context);
  for (const other of needed.filter((one) => !one.isDatabase && !context.reached.has(one)))
    context.note(
      'depends_on',
      `if the image or the code names the host ${other.composeName}, change that to ${clusterHost(other, context)}`,
    );
  return {
    ...process,
    ...translatePorts(context),
    ...defined({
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

/** A service keeps what it had under Compose: an account that may create its own tables, or none. */
function translateAccount(context: ServiceContext): Keys {
  if (usesDatabase(context)) {
    completeAccount(context);
    noteAccount(context);
    return { changesSchema: true, databaseVariables: hasOtherServer(context) ? 'url' : undefined };
  }
  if (context.database === undefined) return {};
  if (context.peer.source.build !== undefined || !hasNoDatabaseClient(context.peer.image))
    context.note(
      '',
      'shows no use of the database, so it gets no account; if it needs one, remove `databaseAccount`',
    );
  return { databaseAccount: false };
}

function usesDatabase(context: ServiceContext): boolean {
  const { peer, reached, provided } = context;
  const isStock = peer.source.build === undefined && hasNoDatabaseClient(peer.image);
  return (
    [...(isStock ? [] : neededPeers(context)), ...reached].some(({ isDatabase }) => isDatabase) ||
    [...provided].some((name) => name.startsWith('DATABASE_')) ||
    isLikelyClient(context)
  );
}

/** If the Compose file shows no client of the database, the application has its address in its code. */
function isLikelyClient({ peer, peers, database }: ServiceContext): boolean {
  if (database === undefined) return false;
  const programs = peers.filter(({ isServer, image }) => !isServer && !isTool(image));
  const isClient = (other: Peer): boolean =>
    neededPeers({ peer: other, peers }).includes(database) ||
    textsOf(other).some((text) => pointsAt(text, database));
  const isApplication = peer.isHttp || peer.image.isFpm || peer.source.build !== undefined;
  return programs.includes(peer) && isApplication && !programs.some(isClient);
}

/** Holdfast's port and account must not complete the address of another server. */
function hasOtherServer({ database, env, provided }: ServiceContext): boolean {
  return (
    database !== undefined && 'DATABASE_HOST' in env && !DATABASE_PARTS.some((name) => provided.has(name))
  );
}

function noteDifferences({ peer: { source, image, ports, isServer }, note }: ServiceContext): void {
  noteOtherKeys(source, SERVICE_KEYS, '', note);
  const { restart = ports.length === 0 ? 'no' : 'always' } = source;
  if (!/always|unless/.test(restart))
    note(
      'restart',
      'Holdfast restarts it whenever it exits; if it should run once, remove it and use `jobs` or `migrations.run`',
    );
  if (source.hostname !== undefined) note('hostname', 'left out');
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

/** Many projects leave the user or the password to the image's default. Its variable is usually named like the other. */
function completeAccount({ env, provided, peer, note }: ServiceContext): void {
  for (const [has, lacks] of [
    ['USER', 'PASSWORD'],
    ['PASSWORD', 'USER'],
  ] as const) {
    const known = Object.keys(env).find(
      (name) => name.endsWith(`_${has}`) && valueAt(env, name, 'variable') === `DATABASE_${has}`,
    );
    const prefix = known?.slice(0, -has.length);
    const [name, variable] = [`${prefix}${lacks}`, `DATABASE_${lacks}`];
    if (!(`${prefix}HOST` in env) || provided.has(variable) || name in peer.variables) continue;
    env[name] = { variable };
    provided.add(variable);
    note(`environment.${name}`, 'added for the generated account; check that the image reads this name');
  }
}

function noteAccount({ provided, reached, env, databaseName, note }: ServiceContext): void {
  const hasHost = [...reached].some(({ isDatabase }) => isDatabase);
  const parts = [
    'DATABASE_USER',
    'DATABASE_PASSWORD',
    ...(databaseName === undefined ? ['DATABASE_NAME'] : []),
  ];
  const missing = [...(hasHost ? [] : ['DATABASE_HOST']), ...parts.filter((name) => !provided.has(name))];
  if (missing.length > 0 && !provided.has('DATABASE_URL'))
    note('', `the database has a new host and account; to log in, it must also read ${missing.join(', ')}`);
  for (const name of Object.keys(env).filter(
    (key) => /ROOT/i.test(key) && valueAt(env, key, 'variable') === 'DATABASE_PASSWORD',
  ))
    note(
      `environment.${name}`,
      'is now the password of DATABASE_USER, because no service can log in as root',
    );
  for (const name of provided)
    if (Object.hasOwn(env, name))
      note(`environment.${name}`, "hides Holdfast's variable of this name; check where the service uses it");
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

function buildsScheduler({ source: { build } }: Peer, folder: FolderFacts): boolean {
  if (build === undefined) return false;
  const context = posix.relative('.', build.context ?? '.');
  const program = context === '' ? folder : folder.subfolders.find(({ path }) => path === context);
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
