/** Converts a validated service into the model. Pure. */
import { defined } from '@holdfast/base';
import { shellWord } from '@holdfast/base/text';
import { ADDRESS_KEY, type UserKey } from '@holdfast/sessions/protocol';
import type {
  ContainerUser,
  FileSource,
  Health,
  Service,
  Stateful,
  ValueSource,
  VariableSet,
  Volume,
} from './model.ts';
import type { AppFile } from './schema/app-schema.ts';
import type { KeyInFile } from './schema/service-schema.ts';
import type { EnvSource } from './schema/value-source.ts';
import { DEFAULT_PORT } from './service-variables.ts';
import { toPlacement, toResources } from './to-placement.ts';

type ServiceInFile = AppFile['services'][string];

/** The default requests for an autoscaled service, because a HorizontalPodAutoscaler cannot work without them. */
const RESERVED_FOR_LOAD = { cpu: 100, memory: 256 * 2 ** 20 };

const PROTOCOLS = { http: {}, h2c: { isHttp2: true }, tcp: { isTcp: true } } as const;

export function toService(name: string, service: ServiceInFile, file: AppFile): Service {
  const { min, max = Math.max(min, 10), ...load } = service.instances;
  const { run = commandOf(service), image, stateful, databaseVariables } = service;
  const reserved = {
    cpu: load.cpu === undefined ? undefined : RESERVED_FOR_LOAD.cpu,
    memory: load.memory === undefined ? undefined : RESERVED_FOR_LOAD.memory,
  };
  return {
    name,
    ...defined({ run, image, build: toBuild(service), databaseVariables, rollout: service.rollout }),
    ...defined({ hostNames: service.hostNames, publish: service.publish }),
    env: mapValues(service.env, toSource),
    health: toHealth(service),
    ...(service.health.start === undefined ? {} : { hasStartLimit: true }),
    ...defined({ resources: toResources(reserved, file.resources, service.resources) }),
    ...(service.port === 'none' ? { isWorker: true } : {}),
    ...toAccess(service),
    ...(stateful === undefined ? {} : { stateful: toStateful(stateful) }),
    instances: { min, max, ...defined(load) },
    stop: service.stop,
    ...toProcess(service),
    ...toInputs(service),
    ...defined({ placement: toPlacement(file, service), podPatch: unlessEmpty(service.podPatch) }),
  };
}

function toAccess({
  databaseAccount,
  databases,
  databaseProxy,
  spreadReads,
  changesSchema,
  ledgerAccess,
}: ServiceInFile): Partial<Service> {
  return {
    ...(databaseAccount === false ? { databaseAccount } : {}),
    ...(databaseProxy === false ? { databaseProxy } : {}),
    ...(spreadReads === true ? { spreadReads } : {}),
    ...(changesSchema ? { changesSchema } : {}),
    ...defined({ databases, ledgerAccess }),
  };
}

function toBuild({ build }: ServiceInFile): Service['build'] {
  if (build === undefined) return undefined;
  const { context, ...optional } = build;
  return { context, ...defined(optional) };
}

function commandOf({ command, args = [] }: ServiceInFile): string | undefined {
  return command && [command.trimEnd(), ...args.map(shellWord)].join(' ');
}

function toProcess(service: ServiceInFile): Partial<Service> {
  const { workingDir, user, port, stopSignal } = service;
  const ports = namedPortsOf(service);
  const command = commandOf(service);
  const args = command === undefined ? service.args : undefined;
  return {
    ...defined({
      command,
      args,
      workingDir,
      stopSignal,
      user: user === undefined ? undefined : toUser(user),
    }),
    ...(service.runAsRoot === true ? { runAsRoot: true } : {}),
    ...(typeof port === 'number' ? { port } : {}),
    ...PROTOCOLS[service.protocol ?? 'http'],
    ...defined({
      ports: unlessEmpty(mapValues(ports, ({ port, publish }) => ({ port, ...defined({ publish }) }))),
    }),
    ...(service.strategy === 'recreate' ? { strategy: 'recreate' } : {}),
  };
}

function toInputs({ envFrom = [], files = {}, volumes = {}, dependsOn }: ServiceInFile): Partial<Service> {
  const mounts = mapValues(volumes, ({ path, perInstance }) => ({
    path,
    ...(perInstance ? { perInstance } : {}),
  }));
  // The schema guarantees exactly one key in each set.
  const sets = envFrom.flatMap((set) =>
    Object.entries(set).map(([kind, name]) => ({ kind, name }) as VariableSet),
  );
  return defined({
    envFrom: unlessEmpty(sets),
    files: unlessEmpty(mapValues(files, (source) => toSource(source, '') as FileSource)),
    volumes: unlessEmpty(mounts),
    dependsOn: unlessEmpty(dependsOn),
  });
}

/** The name of the probes' port, if the file gives it none. */
export const HEALTH_PORT_NAME = 'health';

/** A machine chooses each instance's ports, so the port of the probes needs a name like any other. */
function namedPortsOf({
  ports = {},
  port = DEFAULT_PORT,
  health,
}: ServiceInFile): NonNullable<ServiceInFile['ports']> {
  const declared = [port, ...Object.values(ports).map((named) => named.port)];
  if (health.port === undefined || declared.includes(health.port)) return ports;
  return { [HEALTH_PORT_NAME]: { port: health.port }, ...ports };
}

/** The default of `health.start`, in ms. */
const DEFAULT_START = 30_000;

function toHealth(service: ServiceInFile): Health {
  const { start = DEFAULT_START, live, timeout, headers, tcp, command, port, ...health } = service.health;
  const portName = Object.entries(namedPortsOf(service)).find(([, named]) => named.port === port)?.[0];
  // Another port is taken to speak HTTP/1.1, whatever the main one speaks.
  const lacksHttp = (service.protocol ?? 'http') !== 'http' && portName === undefined;
  const connect = tcp === true || lacksHttp ? ({ kind: 'tcp' } as const) : undefined;
  const check = command === undefined ? connect : ({ kind: 'command', command } as const);
  return { ...health, start, ...defined({ live, timeout, headers, check, portName }) };
}

function toStateful({ key, affinity, ...others }: NonNullable<ServiceInFile['stateful']>): Stateful {
  return { key: toUserKey(key), ...others, ...(affinity === 'preferred' && { affinity }) };
}

function toUser(user: number | string): ContainerUser {
  const [uid = 0, gid] = String(user).split(':').map(Number);
  return { uid, ...defined({ gid }) };
}

/** The schema guarantees exactly one key. */
function toUserKey({ header, cookie, assign = false, query, path, address }: KeyInFile): UserKey {
  if (address === true) return ADDRESS_KEY;
  if (header !== undefined) return { kind: 'header', name: header };
  if (cookie !== undefined) return { kind: 'cookie', name: cookie, assign };
  if (query !== undefined) return { kind: 'query', name: query };
  return { kind: 'path', segment: path ?? 1 };
}

/** The schema guarantees exactly one source. */
export function toSource(source: EnvSource, name: string): ValueSource {
  const { value, generate, from, file, variable, template } = source;
  if (value !== undefined) return { kind: 'value', value };
  if (generate !== undefined) return { kind: 'generate', bytes: generate };
  if (from !== undefined) return { kind: 'from', variable: from };
  if (file !== undefined) return { kind: 'file', path: file };
  if (variable !== undefined) return { kind: 'template', template: `\${${variable}}` };
  return template === undefined ? toKeyedSource(source, source.key ?? name) : { kind: 'template', template };
}

function toKeyedSource({ secret, configMap, service = '' }: EnvSource, key: string): ValueSource {
  if (secret !== undefined) return { kind: 'secret', secret, key };
  return configMap === undefined ? { kind: 'service', service, key } : { kind: 'configMap', configMap, key };
}

/** Services that use the same name share a volume, which has the largest of their sizes. */
export function toVolumes({ services }: AppFile): Volume[] {
  const uses = Object.entries(services).flatMap(([service, { volumes = {} }]) =>
    Object.entries(volumes).map(([name, volume]) => ({ ...volume, name, service })),
  );
  return [...Map.groupBy(uses, ({ name }) => name)].map(([name, all]) => ({
    name,
    services: all.map(({ service }) => service),
    size: Math.max(...all.map(({ size }) => size)),
    perInstance: all.some(({ perInstance }) => perInstance),
    ...defined({ storageClass: all.find(({ storageClass }) => storageClass !== undefined)?.storageClass }),
    backup: all.every(({ backup }) => backup),
  }));
}

function mapValues<From, To>(
  map: Readonly<Record<string, From>>,
  convert: (value: From, key: string) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(map).map(([key, value]) => [key, convert(value, key)]));
}

/** An empty list or map means the same as a missing key, so it must not change the revision hash either. */
export function unlessEmpty<Value extends object>(value: Value | undefined): Value | undefined {
  return value === undefined || Object.keys(value).length === 0 ? undefined : value;
}
