/** Decides how users reach each service that they reached under Compose: through a route, or on a published port. Pure. */
import { defined } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { routeKey } from '@holdfast/spec/schema';
import { FRONT_NAMES } from '../recognise.ts';
import { pointsAt } from './database-use.ts';
import { textsOf } from './kept-services.ts';
import { isDataStorePort, isTool } from './known-images.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import type { Entry, KeptPort, KeptService, Keys, Note } from './translation.ts';

const FIRST_UNPRIVILEGED_PORT = 1024;
const DEFAULT_ROUTER_PORT = 8080;

interface OpenPort {
  readonly port: KeptPort;
  readonly service: KeptService;
}

export function entryOf(services: readonly KeptService[], note: Note): Entry {
  const front = frontOf(services);
  const open = services.flatMap((service) =>
    service.ports
      .filter((port) => port !== front?.ports[0] && isPublished(port, service, note))
      .map((port) => ({ port, service })),
  );
  const own = front?.ports[0]?.published ?? 0;
  // A machine's router keeps its default port if the published one would need root.
  const routerPort = own >= FIRST_UNPRIVILEGED_PORT ? own : freePort(DEFAULT_ROUTER_PORT, askedPorts(open));
  if (front !== undefined) noteFront(front, services, note);
  const keys = defined({
    routes: front && routesOf(front, services, note),
    router: routerPort === own || routerPort !== DEFAULT_ROUTER_PORT ? { port: routerPort } : undefined,
  });
  return { front, published: publishedPorts(open, routerPort, note), keys };
}

function askedPorts(open: readonly OpenPort[]): Set<number | undefined> {
  return new Set(open.map(({ port }) => port.published));
}

/** A port keeps its number on the host. One that had a random number, or shared a range, gets a free one. */
function publishedPorts(open: readonly OpenPort[], routerPort: number, note: Note): Entry['published'] {
  const published = new Map<KeptPort, number>();
  for (const { port, service } of open) {
    const path = `services.${service.composeName}.ports`;
    const taken = new Set([routerPort, ...published.values()]);
    const first = port.published ?? (port.port < FIRST_UNPRIVILEGED_PORT ? DEFAULT_ROUTER_PORT : port.port);
    const isKept = port.published === first && !taken.has(first);
    const chosen = isKept ? first : freePort(first, taken.union(askedPorts(open)));
    published.set(port, chosen);
    if (!isKept) note(path, `${port.port} is published as ${chosen}`);
    if (port.isTls === true)
      note(
        path,
        `${port.port} speaks TLS, so it is published as plain TCP, beside the router; for routes, serve HTTP and move the certificate to \`router.tls\``,
      );
  }
  return published;
}

function freePort(first: number, taken: ReadonlySet<number | undefined>): number {
  let port = first;
  while (taken.has(port)) port += 1;
  return port;
}

/** A cache or a database is published only for developers, and often has no password. */
function isPublished({ port, isOpen, isLocal }: KeptPort, service: KeptService, note: Note): boolean {
  if (!isOpen || service.isDatabase) return false;
  if (isLocal !== true && !service.isServer && !isDataStorePort(port)) return true;
  const why = isLocal === true ? 'only the host could reach it' : 'it leads to stored data';
  note(
    `services.${service.composeName}.ports`,
    `${port} is open only to other services, because ${why}; \`publish\` opens it to users`,
  );
  return false;
}

function wasReached({ isHttp, ports, proxied }: KeptService): boolean {
  return isHttp && (ports[0]?.isOpen === true || proxied?.isGuarded === false);
}

/** An internal service gets the route only if no application was reachable, as behind a proxy outside the project. */
function frontOf(services: readonly KeptService[]): KeptService | undefined {
  const applications = services.filter(({ image }) => !isTool(image));
  const servesTls = applications.some(({ ports }) => ports.some(({ isOpen, isTls }) => isOpen && isTls));
  const isEligible = ({ isHttp, proxied }: KeptService): boolean => isHttp && proxied?.isGuarded !== true;
  const candidates =
    [
      applications.filter(wasReached),
      servesTls ? [] : applications.filter(isEligible),
      services.filter(servesTls ? wasReached : isEligible),
    ].find(({ length }) => length > 0) ?? [];
  // From the strongest sign to the weakest.
  const signs: readonly ((service: KeptService) => boolean)[] = [
    ({ ports }) => ports[0]?.published === 80,
    ({ ports }) => ports[0]?.isLocal !== true,
    ({ proxied }) => proxied?.routes.some((key) => key.endsWith('/')) === true,
    (service) => !candidates.some((other) => forwardsTo(other, service)),
    (service) => candidates.some((other) => forwardsTo(service, other)),
    ({ name }) => FRONT_NAMES.includes(name),
    ({ name }) => /(^|-)(front(end)?|client|web(app|site)?|ui|gateway|proxy|nginx)(-|$)/.test(name),
    (service) => candidates.some((other) => calls(service, other)),
    ({ ports }) => ports[0]?.port === 80,
  ];
  return signs.reduce((left, sign) => (left.some(sign) ? left.filter(sign) : left), candidates)[0];
}

function calls(service: KeptService, other: KeptService): boolean {
  return (
    service !== other &&
    (other.composeName in (service.source.depends_on ?? {}) ||
      textsOf(service).some((text) => pointsAt(text, other)))
  );
}

function forwardsTo(service: KeptService, other: KeptService): boolean {
  return (
    /(^|\/)(nginx|httpd|caddy|haproxy|varnish|envoy)\b/.test(service.image.name) && calls(service, other)
  );
}

function noteFront(front: KeptService, services: readonly KeptService[], note: Note): void {
  const path = `services.${front.composeName}`;
  const { published = FIRST_UNPRIVILEGED_PORT, isLocal } = front.ports[0] ?? {};
  const others = services.filter((other) => other !== front && wasReached(other)).map(({ name }) => name);
  if (!wasReached(front)) note(path, 'gets the route /, although Compose published no port of it');
  else if (isLocal === true) note(path, 'gets the route /, although only the host could reach it');
  else if (others.length > 0)
    note(path, `gets the route /, rather than ${listed(others)}; change \`routes\` if users start elsewhere`);
  if (published < FIRST_UNPRIVILEGED_PORT)
    note(`${path}.ports`, `users connect to the router, and not to port ${published}; see \`router\``);
}

function routesOf(front: KeptService, services: readonly KeptService[], note: Note): Keys {
  const routes: Keys = { '/': front.name };
  for (const { name, composeName, proxied, isHttp } of services) {
    if (proxied === undefined) continue;
    const isFree = (key: string): boolean =>
      !hasPlaceholder(key) && routeKey.safeParse(key).success && (routes[key] ?? name) === name;
    const keys = isHttp && !proxied.isGuarded ? proxied.routes.filter(isFree) : [];
    const lost = proxied.routes.filter((key) => !keys.includes(key));
    for (const key of keys) routes[key] = name;
    if (keys.length > 0)
      note(
        `services.${composeName}`,
        `its proxy's rules became the routes ${keys.join(', ')}, without the proxy's certificates, middlewares or rewritten paths; see \`router\``,
      );
    if (lost.length > 0 && !proxied.isGuarded)
      note(
        `services.${composeName}`,
        `is no longer reached at ${lost.join(', ')}; set \`port\` and \`routes\``,
      );
  }
  return routes;
}
