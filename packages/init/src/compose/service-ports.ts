/** Works out on which ports a container listens, and which of them is the main one. Pure. */
import { speaksHttp } from './known-images.ts';
import type { ComposePort, ComposeService } from './project/compose-schema.ts';
import { referencesIn } from './references.ts';
import { speaksTls } from './tls-ports.ts';
import type { KeptPort, KeptService } from './translation.ts';

export type Listener = Omit<KeptService, 'name' | 'ports' | 'isHttp' | 'isDatabase'>;

/** A service can have one main port and ten further ones. */
export const MOST_PORTS = 11;

/** Returns `ports` and `expose`, in which a range that fits is replaced by its single ports. */
export function declaredPorts({ ports = [], expose = [] }: ComposeService): ComposePort[] {
  // An entry of `ports` that names no port of the host gets a random one.
  const all = [...ports.map((port) => ({ ...port, published: port.published || '0' })), ...expose];
  let room = MOST_PORTS - new Set(all.filter(isPlainTcp).map(({ target }) => target)).size;
  return all.flatMap((port) => {
    const [, first, last] = (/^(\d+)-(\d+)$/.exec(port.target) ?? []).map(Number);
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0 && length <= room) || (port.protocol ?? 'tcp') !== 'tcp') return port;
    room -= length;
    const start = Number.parseInt(port.published ?? '', 10);
    return Array.from({ length }, (_, index) => ({
      ...port,
      target: String(Number(first) + index),
      published: start > 0 ? String(start + index) : port.published,
    }));
  });
}

export function isPlainTcp({ target, protocol = 'tcp' }: ComposePort): boolean {
  return /^\d+$/.test(target) && protocol === 'tcp';
}

/**
 * Returns the main port first.
 * @param callers the texts of the other containers, because a service need not declare the ports on which they call it
 * @param code the texts of its source files
 */
export function portsOf(service: Listener, callers: readonly string[], code: readonly string[]): KeptPort[] {
  const { source, image, isServer } = service;
  const called = calledPorts(service, callers);
  // PHP-FPM's image often also declares the port of a tool that nothing starts.
  const usual = isServer ? serverPort(service) : image.isFpm && called.includes(9000) ? 9000 : image.port;
  const declared = declaredPorts(source).filter(isPlainTcp).map(toKeptPort);
  const all: KeptPort[] = [
    ...declared,
    ...[...called, ...(isServer ? [Number(usual)] : [])].map(unpublished),
  ];
  if (!isServer && !all.some(({ port }) => speaksHttp(port, image)))
    all.push(...impliedPorts(service, usual, callers).slice(0, 1).map(unpublished));
  const distinct = all
    .filter(({ port }, index) => all.findIndex((other) => other.port === port) === index)
    .map((port) =>
      source['network_mode'] === 'host' ? { ...port, published: port.port, isOpen: true } : port,
    )
    .map((port, _, ports) => ({ ...port, isTls: speaksTls(port, { service, ports, callers, code }) }));
  const isHttp = ({ port, isTls }: KeptPort): boolean => speaksHttp(port, image) && isTls !== true;
  // Users came in through a published port, whatever else the image declares.
  const hasOpenHttp = distinct.some((port) => port.isOpen && isHttp(port));
  const rank = (port: KeptPort): number => {
    if (!isHttp(port)) return port.port === usual && !port.isTls ? 1 : 5;
    return (port.port === usual ? 0 : 2) + (hasOpenHttp && !port.isOpen ? 3 : 0);
  };
  return distinct
    .toSorted((a, b) => rank(a) - rank(b))
    .map((port, index) => (index === 0 ? port : { ...port, name: portName(port) }));
}

function portName({ port }: KeptPort): string {
  return port === 22 ? 'ssh' : `port-${port}`;
}

function unpublished(port: number): KeptPort {
  return { port, isOpen: false };
}

function toKeptPort({ target, published, host_ip = '' }: ComposePort): KeptPort {
  return {
    port: Number(target),
    isOpen: published !== undefined,
    // Compose gives each replica a port of a range, and here all instances share one.
    published: /^[1-9]\d*(-\d+)?$/.test(published ?? '') ? Number.parseInt(String(published), 10) : undefined,
    isLocal: /^127\.|::1\]?$/.test(host_ip),
  };
}

function calledPorts({ hosts, proxied }: Listener, callers: readonly string[]): number[] {
  const references = callers.flatMap((text) => referencesIn(text, hosts));
  return [proxied?.port ?? [], ...references.map(({ port }) => port ?? [])].flat();
}

function impliedPorts(
  { source, image, variables, hosts }: Listener,
  usual: number | undefined,
  callers: readonly string[],
): number[] {
  // A worker often shares the image and the variables of a server, and differs only in its command.
  const hasOwnCommand = (source.entrypoint ?? source.command) !== undefined;
  // With a command of its own, the image of a database runs a client.
  const isStore = usual !== undefined && usual !== 3306 && !speaksHttp(usual, { ...image, isFpm: false });
  const own = hasOwnCommand && !isStore ? [] : [Number(variables['PORT']), usual ?? 0];
  const isCalledByUrl = callers.some((text) =>
    referencesIn(text, hosts).some(
      ({ host, port, isUrl }) => isUrl && port === undefined && text.includes(`http://${host}`),
    ),
  );
  return [...own, isCalledByUrl ? 80 : 0].filter((port) => port > 0);
}

/** The command line overrides the option files, which override the variables. */
function serverPort({ source: { command = [] }, files, variables }: Listener): number {
  const options = files.filter(({ path }) => path.endsWith('.cnf')).map(({ text }) => text);
  return Number(
    /--port[= ](\d+)/.exec(command.join(' '))?.[1] ??
      /^\[(?:mysqld|mariadbd?|server)\][^[]*^\s*port\s*=\s*(\d+)/m.exec(options.join('\n'))?.[1] ??
      /^\d+$/.exec(variables['MYSQL_TCP_PORT'] ?? '')?.[0] ??
      3306,
  );
}
