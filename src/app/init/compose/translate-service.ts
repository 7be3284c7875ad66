/** Translates one Compose service. Pure. */
import { defined } from '../../../base/defined.ts';
import { entriesOf, valueAt } from '../../../base/raw-value.ts';
import { unlessEmpty } from '../../to-service.ts';
import { SERVICE_KEYS } from './compose-schema.ts';
import { isPlainTcp } from './peers.ts';
import { translateEnvironment } from './translate-environment.ts';
import { translateMounts } from './translate-mounts.ts';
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
