/** Translates one Compose service. Pure. */
import { posix } from 'node:path';
import { defined } from '../../../base/defined.ts';
import { entriesOf, keysOf, valueAt } from '../../../base/raw-value.ts';
import { unlessEmpty } from '../../to-service.ts';
import { SERVICE_KEYS, type ComposeMount } from './compose-schema.ts';
import { hasPlaceholder } from './interpolate.ts';
import { isPlainTcp } from './peers.ts';
import { translateEnvironment } from './translate-environment.ts';
import { translateHealth, translateProcess } from './translate-process.ts';
import { noteOtherKeys, type Keys, type ServiceContext } from './translation.ts';

export function translateService(context: ServiceContext): Keys {
  const { peer, note, env } = context;
  const { restart = 'always' } = peer.source;
  noteOtherKeys(peer.source, SERVICE_KEYS, '', note);
  if (restart !== 'always' && restart !== 'unless-stopped')
    note('restart', 'left out; Holdfast always restarts an instance');
  if (peer.source.hostname !== undefined) note('hostname', 'left out');
  const envFrom = translateEnvironment(context);
  const process = translateProcess(context);
  const health = translateHealth(context);
  const { volumes, files } = translateMounts(context);
  const needed = neededPeers(context);
  const usesDatabase =
    needed.some(({ isDatabase }) => isDatabase) || JSON.stringify(env).includes('DATABASE_');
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
      // Under Compose, the application's account may create its own tables.
      changesSchema: usesDatabase && context.peers.some(({ isDatabase }) => isDatabase) ? true : undefined,
      resources: translateResources(context),
    }),
    ...translateInstances(context, Object.keys(volumes).length > 0),
  };
}

function neededPeers({ peer: { source }, peers }: ServiceContext): ServiceContext['peers'] {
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
function translateInstances({ peer }: ServiceContext, hasVolumes: boolean): Keys {
  const min = Number(valueAt(peer.source.deploy, 'replicas') ?? peer.source.scale ?? 1);
  const isAlone = min === 1 && (hasVolumes || !peer.isHttp);
  return isAlone ? { instances: { min, max: 1 }, strategy: 'recreate' } : { instances: { min } };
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

/** Translates `volumes`, `secrets` and `configs` into `volumes` and `files`. */
function translateMounts(context: ServiceContext): { volumes: Keys; files: Keys } {
  const volumes: Keys = {};
  const files: Keys = { ...grantedFiles('secrets', context), ...grantedFiles('configs', context) };
  for (const mount of context.peer.source.volumes ?? []) {
    const path = posix.normalize(mount.target).replace(/\/$/, '');
    const note = (message: string): void => context.note('volumes', `${mount.target} ${message}`);
    const { source = `${context.peer.name}-${posix.basename(path)}` } = mount;
    const name = (): string => context.volumeName(source);
    const reason = whyLeftOut(mount, context);
    if (reason !== undefined) note(`is left out, because ${reason}`);
    else if (mount.type === 'bind' && context.facts.paths.get(source) === 'file')
      files[path] = { file: source };
    else if (Object.hasOwn(volumes, name())) note('is left out, because a service mounts a volume only once');
    else {
      volumes[name()] = { path };
      if (mount.type === 'bind') note(`became the volume ${name()}, without the contents of ${source}`);
      if (mount.read_only === 'true') note('is writable');
      noteOtherKeys(mount, ['type', 'source', 'target', 'read_only'], 'volumes', context.note);
    }
  }
  return { volumes, files };
}

function whyLeftOut(mount: ComposeMount, context: ServiceContext): string | undefined {
  if (mount.type === 'bind') return whyBindIsLeftOut(mount, context);
  if (mount.type !== 'volume') return `its type is ${mount.type}`;
  const isDevelopment = mount.source === undefined && context.peer.source.build !== undefined;
  return isDevelopment ? 'an empty volume would hide what the image has there' : undefined;
}

function whyBindIsLeftOut(
  { source = '', read_only }: ComposeMount,
  { facts, peer }: ServiceContext,
): string | undefined {
  const kind = facts.paths.get(source);
  if (/^\/(etc|proc|sys|dev|run|var\/run|usr)(\/|$)/.test(source)) return `${source} belongs to the host`;
  if (kind === 'file') return source.startsWith('/') ? `${source} is outside the project` : undefined;
  if (kind === undefined && /[^/.]\.\w+$/.test(source)) return `${source} does not exist`;
  return whyFolderIsLeftOut(
    source,
    read_only === 'true',
    kind === 'folder' && peer.source.build !== undefined,
  );
}

function whyFolderIsLeftOut(source: string, isReadOnly: boolean, isBesideBuild: boolean): string | undefined {
  if (isReadOnly)
    return `${source} is a read-only folder; list its files in \`files\`, or put them into the image`;
  return isBesideBuild || /^\.\/?$/.test(source)
    ? `${source} seems to hold code, which belongs in the image; if it holds data, add a volume`
    : undefined;
}

function grantedFiles(kind: 'secrets' | 'configs', { peer, facts, note }: ServiceContext): Keys {
  const entries = (peer.source[kind] ?? []).flatMap((grant): [string, Keys][] => {
    const { source, target = source } = grant;
    const path = posix.resolve(kind === 'secrets' ? '/run/secrets' : '/', target);
    const [file, content] = ['file', 'content'].map((key) => valueAt(facts.compose[kind], source, key));
    if (keysOf(grant).some((key) => ['uid', 'gid', 'mode'].includes(key)))
      note(kind, `${source} loses its owner and mode`);
    if (typeof file === 'string' && facts.paths.get(file) === 'file') return [[path, { file }]];
    if (typeof content === 'string' && !hasPlaceholder(content) && !/pass|secret|token/i.test(content))
      return [[path, { value: content }]];
    note(kind, `${source} is left out, because it is not an existing file; add ${path} to \`files\``);
    return [];
  });
  return Object.fromEntries(entries);
}
