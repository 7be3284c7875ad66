/** Decides which Compose services are kept, and their names and ports. Pure. */
import { posix } from 'node:path';
import { entriesOf, keysOf, valueAt } from '@holdfast/base';
import { COMPONENT_NAMES } from '@holdfast/spec/schema';
import { freeName, toLabel } from '../recognise.ts';
import { pointsAt } from './database-use.ts';
import { dotenvOf, isActive, type ComposeFacts } from './inspect-compose.ts';
import { imageFacts, isDatabaseServer, speaksHttp, type ImageFacts } from './known-images.ts';
import { mountedFiles } from './mounted-files.ts';
import type { ComposeMount, ComposePort, ComposeService } from './project/compose-schema.ts';
import { HOST_WORD, referencesIn } from './references.ts';
import type { Note, KeptService, KeptPort } from './translation.ts';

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
      },
    ];
  });
  const servers = kept.filter(({ isServer }) => isServer);
  const database = servers.find(({ composeName }) => !/test|slave|replica/i.test(composeName)) ?? servers[0];
  const taken = new Set(COMPONENT_NAMES);
  return kept.map((service) => {
    const { composeName, source, image, hosts, variables, isServer } = service;
    const name = freeName(toLabel(composeName) ?? 'service', taken);
    taken.add(name);
    if (name !== composeName && service !== database)
      note(`services.${composeName}`, `is now called ${name}`);
    const texts = kept.filter((other) => other !== service).flatMap(textsOf);
    // A service need not declare the ports on which others call it.
    const called = texts.flatMap((text) => referencesIn(text, hosts)).flatMap(({ port }) => port ?? []);
    // PHP-FPM's image often also declares the port of a tool that nothing starts.
    const isFpm = image.isFpm && called.includes(9000);
    const ports = portsOf(source, { ...image, port: isServer ? 3306 : isFpm ? 9000 : image.port }, [
      ...called,
      ...(isServer ? [3306] : []),
      Number(variables['PORT']),
    ]);
    const isHttp = ports[0] !== undefined && speaksHttp(ports[0].port, image) && !isServer;
    return { ...service, name, ports, isHttp, isDatabase: service === database };
  });
}

type Services = readonly (readonly [string, ComposeService])[];

function whyLeftOut(service: ComposeService, facts: ComposeFacts): string | undefined {
  if (!isActive(service, facts)) return 'it starts only with a profile';
  return (service.image ?? service.build) === undefined ? 'it has no image or build of its own' : undefined;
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
}: Pick<KeptService, 'source' | 'variables' | 'files'>): string[] {
  const pairs = Object.keys(variables)
    .filter((name) => HOST_WORD.test(name))
    .map((name) => `${variables[name]}:${variables[name.replace(HOST_WORD, 'PORT')]}`);
  const commands = [source.entrypoint, source.command, source.healthcheck?.test].map((words = []) =>
    words.join(' '),
  );
  return [...Object.values(variables), ...pairs, ...commands, ...files.map(({ text = '' }) => text)];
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

export function isPlainTcp({ target, protocol = 'tcp' }: ComposePort): boolean {
  return /^\d+$/.test(target) && protocol === 'tcp';
}

function portsOf(source: ComposeService, image: ImageFacts, others: readonly number[]): KeptPort[] {
  const declared = [...(source.ports ?? []), ...(source.expose ?? [])].filter(isPlainTcp).map(toKeptPort);
  // A worker often shares the image and the variables of a server, and differs only in its command.
  const hasOwnCommand = (source.entrypoint ?? source.command) !== undefined;
  const called = others.slice(0, -1);
  const variable = others.slice(-1);
  // With a command of its own, the image of a database runs a client.
  const isStore =
    image.port !== undefined && image.port !== 3306 && !speaksHttp(image.port, { ...image, isFpm: false });
  const implied = hasOwnCommand && !isStore ? [] : [...variable, image.port ?? 0].filter((port) => port > 0);
  const all: KeptPort[] = [...declared, ...called.map((port) => ({ port }))];
  if (!all.some(({ port }) => speaksHttp(port, image)))
    all.push(...implied.slice(0, 1).map((port) => ({ port })));
  const distinct = all.filter(({ port }, index) => all.findIndex((other) => other.port === port) === index);
  const rank = ({ port }: KeptPort): number =>
    (port === image.port ? 0 : 2) + (speaksHttp(port, image) && port % 1000 !== 443 ? 0 : 1);
  return distinct
    .toSorted((a, b) => rank(a) - rank(b))
    .map((port, index) =>
      index === 0 ? port : { ...port, name: port.port === 22 ? 'ssh' : `port-${port.port}` },
    );
}

function toKeptPort({ target, published = '', host_ip = '' }: ComposePort): KeptPort {
  return {
    port: Number(target),
    // Compose gives each replica a port of a range, and here all instances share one.
    published: /^[1-9]\d*(-\d+)?$/.test(published) ? Number.parseInt(published, 10) : undefined,
    isLocal: /^127\.|::1\]?$/.test(host_ip),
  };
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
