/** Keeps a staging copy off the original's addresses, where it would get the original's users or never start. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { entriesOf, isMap } from '@holdfast/base';
import { coversHost } from '@holdfast/router/options';
import { publicHosts, type App } from '@holdfast/spec';

/** Returns the keys with which `copy` claims an address of `original`. */
export function sharedAddresses(copy: App, original: App): string[] {
  const own = copy.router;
  const other = original.router;
  const isTaken = (port: number | undefined): boolean =>
    port !== undefined && [other.nodePort, other.tls?.nodePort].includes(port);
  const sharesHost = hostsServed(copy).some((host) =>
    hostsServed(original).some((taken) => overlaps(host, taken) || overlaps(taken, host)),
  );
  const shared = {
    ingress: own.ingress !== undefined && sharesHost,
    gateway: own.gateway !== undefined && sharesHost,
    nodePort: isTaken(own.nodePort),
    'tls.nodePort': isTaken(own.tls?.nodePort),
    // They may name a fixed address or a DNS name.
    annotations: own.annotations !== undefined && isDeepStrictEqual(own.annotations, other.annotations),
  };
  return Object.entries(shared).flatMap(([key, isShared]) => (isShared ? [`router.${key}`] : []));
}

/** An HTTPRoute without a host gets the requests for any. */
function hostsServed(app: App): string[] {
  const proxy = app.router.ingress ?? app.router.gateway;
  const hosts = [...publicHosts(app), ...(proxy?.host === undefined ? [] : [proxy.host])];
  return proxy === undefined ? [] : hosts.length === 0 ? ['*'] : hosts;
}

function overlaps(pattern: string, host: string): boolean {
  return pattern === '*' || coversHost(pattern, host);
}

export function withoutKeys(map: unknown, keys: readonly string[], prefix = ''): Record<string, unknown> {
  const kept = entriesOf(map).filter(([key]) => !keys.includes(prefix + key));
  return Object.fromEntries(
    kept.map(([key, value]) => [key, isMap(value) ? withoutKeys(value, keys, `${prefix}${key}.`) : value]),
  );
}
