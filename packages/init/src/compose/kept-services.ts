/** Decides which Compose services are kept, and their names. Pure. */
import { posix } from 'node:path';
import { entriesOf, keysOf, valueAt } from '@holdfast/base';
import { COMPONENT_NAMES } from '@holdfast/spec/schema';
import { freeName, toLabel } from '../recognise.ts';
import { pointsAt } from './database-use.ts';
import { isDockerProxy, proxiedBy } from './docker-proxies.ts';
import { copiedConfigsOf, dotenvOf, isActive, type ComposeFacts } from './inspect-compose.ts';
import { imageFacts, isDatabaseServer, speaksHttp } from './known-images.ts';
import { mountedFiles } from './mounted-files.ts';
import type { ComposeMount, ComposeService } from './project/compose-schema.ts';
import { HOST_WORD } from './references.ts';
import { portsOf } from './service-ports.ts';
import { sourcesIn } from './source-files.ts';
import type { Note, KeptService } from './translation.ts';

type Container = Pick<KeptService, 'source' | 'variables'>;

export function keptServices(facts: ComposeFacts, note: Note): KeptService[] {
  const all = Object.entries(facts.compose.services ?? {});
  const kept = all.flatMap(([composeName, written]) => {
    const reason = whyLeftOut(written, facts);
    if (reason !== undefined) {
      note(`services.${composeName}`, `left out, because ${reason}`);
      return [];
    }
    const given = {
      source: { ...written, volumes: mountsOf(written, facts) },
      variables: facts.variables.get(composeName) ?? {},
    };
    const others = all.flatMap(([name, other]) => (name === composeName ? [] : hostsOf(name, other, all)));
    const image = imageFacts(given.source, facts);
    const extended = isDatabaseServer(given.source, image, given.variables)
      ? undefined
      : withOwnDotenv(given, others, facts);
    const { source, variables: own } = extended ?? given;
    const defaults = Object.entries(image.variables).filter(
      ([name]) => !(name in own) && !(`${name}_FILE` in own),
    );
    const variables = { ...own, ...Object.fromEntries(defaults) };
    const isServer = isDatabaseServer(source, image, variables);
    return [
      {
        composeName,
        source,
        image,
        variables,
        isServer,
        hosts: hostsOf(composeName, source, all),
        files: mountedFiles(source, facts),
        configs: configsOf(source, facts),
        proxied: proxiedBy(source, variables),
      },
    ];
  });
  const servers = kept.filter(({ isServer }) => isServer);
  const database = servers.find(({ composeName }) => !/test|slave|replica/i.test(composeName)) ?? servers[0];
  const taken = new Set(COMPONENT_NAMES);
  return kept.map((service) => {
    const { composeName, source, image, isServer } = service;
    const name = freeName(toLabel(composeName) ?? 'service', taken);
    taken.add(name);
    if (name !== composeName && service !== database)
      note(`services.${composeName}`, `is now called ${name}`);
    const texts = kept.filter((other) => other !== service).flatMap(textsOf);
    const code = source.build === undefined ? [] : sourcesIn(facts.sources, source.build.context ?? '.');
    const ports = portsOf(
      service,
      texts,
      code.map(([, text]) => text),
    );
    const [main] = ports;
    const isHttp = main !== undefined && speaksHttp(main.port, image) && main.isTls !== true && !isServer;
    return { ...service, name, ports, isHttp, isDatabase: service === database };
  });
}

type Services = readonly (readonly [string, ComposeService])[];

function whyLeftOut(service: ComposeService, facts: ComposeFacts): string | undefined {
  if (!isActive(service, facts)) return 'it starts only with a profile';
  if ((service.image ?? service.build) === undefined) return 'it has no image or build of its own';
  if (isDockerProxy(service, imageFacts(service, facts)))
    return "it needs Docker's socket; the router takes its place, with `routes` and `router.tls`";
  const command = [service.entrypoint, service.command].flat().join(' ').trim();
  const isEmptyImage =
    service.build === undefined && /^(alpine|busybox|tianon\/true)(:|$)/.test(service.image ?? '');
  return isEmptyImage && /^((\/bin\/)?true)?$/.test(command) ? 'it runs nothing' : undefined;
}

function configsOf(service: ComposeService, { dockerfiles, paths }: ComposeFacts): string[] {
  return copiedConfigsOf(service, dockerfiles).flatMap((path) => {
    const found = paths.get(path);
    const files =
      found?.kind === 'folder' ? (found.files ?? []).map((name) => posix.join(path, name)) : [path];
    return files.map((file) => paths.get(file)).flatMap((one) => (one?.kind === 'file' && one.text) || []);
  });
}

/** `volumes_from` also shares the volumes without a name, which are named after the service that has them. */
function mountsOf({ volumes = [], volumes_from = [] }: ComposeService, facts: ComposeFacts): ComposeMount[] {
  const shared = volumes_from.flatMap((entry) => {
    const [owner = ''] = entry.split(':');
    const other = (valueAt(facts.compose.services, owner) ?? {}) as ComposeService;
    const declared = keysOf(imageFacts(other, facts).Volumes).map((target) => ({ type: 'volume', target }));
    return [...declared, ...(other.volumes ?? [])].map((mount) => ({
      source: anonymousSource(owner, mount.target),
      ...mount,
    }));
  });
  return [
    ...new Map([...shared, ...volumes].map((mount) => [mount.target.replace(/\/$/, ''), mount])).values(),
  ];
}

/** Its last part becomes the volume's name, and the rest keeps it apart from all other volumes. */
export function anonymousSource(service: string, target: string): string {
  return posix.join(':', target, `${service}-${posix.basename(target)}`);
}

/** Returns everything in which a container may name another. A host and a port in two variables count as one address. */
export function textsOf({
  source,
  variables,
  files,
  configs,
}: Pick<KeptService, 'source' | 'variables' | 'files' | 'configs'>): string[] {
  const pairs = Object.keys(variables)
    .filter((name) => HOST_WORD.test(name))
    .map((name) => `${variables[name]}:${variables[name.replace(HOST_WORD, 'PORT')]}`);
  const commands = [source.entrypoint, source.command, source.healthcheck?.test].map((words = []) =>
    words.join(' '),
  );
  const texts = [...files.map(({ text = '' }) => text), ...configs].map((text) =>
    text.replaceAll(/^[ \t]*#.*/gm, ''),
  );
  return [...Object.values(variables), ...pairs, ...commands, ...texts];
}

export function neededServices({ source }: KeptService, services: readonly KeptService[]): KeptService[] {
  const names = [
    ...Object.keys(source.depends_on ?? {}),
    ...(source.links ?? []).map((link) => link.split(':')[0]),
  ];
  return services.filter(({ composeName }) => names.includes(composeName));
}

export function hostsOf(name: string, source: ComposeService, all: Services): string[] {
  const links = all.flatMap(([, { links = [] }]) => links.map((link) => link.split(':')));
  const aliases = entriesOf(source.networks).flatMap(([, network]) => valueAt(network, 'aliases'));
  return [
    name,
    source.container_name,
    source.hostname,
    ...aliases,
    ...links.map(([to, alias]) => to === name && alias),
  ]
    .filter((host) => typeof host === 'string')
    .filter((host) => /^[\w.-]+$/.test(host) && host !== 'localhost');
}

/**
 * Finds the `.env` that an application reads by itself, although the Compose file does not name it.
 * Treats the file as an `env_file`, if nothing else tells the container where the others are. Returns undefined otherwise.
 * @param hosts the names of the other containers
 */
function withOwnDotenv(
  { source, variables }: Container,
  hosts: readonly string[],
  { envFiles }: ComposeFacts,
): Container | undefined {
  const namesHost = (set: KeptService['variables']): boolean =>
    Object.entries(set).some(([name, value]) => HOST_WORD.test(name) && pointsAt(value, { hosts }));
  const path = dotenvOf(source) ?? '';
  const written = envFiles.get(path) ?? {};
  if (!namesHost(written) || namesHost(variables)) return undefined;
  // Most dotenv libraries expand references, and `envFrom` does not.
  const known = new Map(Object.entries({ ...written, ...variables }));
  const expanded = Object.entries(written).map(
    ([name, value]) =>
      [
        name,
        value.replaceAll(/\$\{(\w+)\}/g, (reference, other: string) => known.get(other) ?? reference),
      ] as const,
  );
  const files: ComposeService['env_file'] = [{ path, required: 'false' }, ...(source.env_file ?? [])];
  return {
    source: { ...source, env_file: files },
    variables: { ...Object.fromEntries(expanded), ...variables },
  };
}
