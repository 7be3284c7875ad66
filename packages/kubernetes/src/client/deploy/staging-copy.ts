/** Keeps a staging copy off the original's addresses, where it would get the original's users or never start. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { entriesOf, isMap } from '@holdfast/base';
import { coversHost } from '@holdfast/router/options';
import { publicHosts, type App, type AppSpec } from '@holdfast/spec';

/** A key of the spec that a copy may have to do without. */
export type SharedKey = 'backup' | 'router.tls.nodePort' | `router.${keyof NonNullable<AppSpec['router']>}`;

/** Returns the keys with which `copy` claims an address of `original`. */
export function sharedAddresses(copy: App, original: App): SharedKey[] {
  const own = copy.router;
  const other = original.router;
  const isTaken = (port: number | undefined): boolean =>
    port !== undefined && [other.nodePort, other.tls?.nodePort].includes(port);
  const sharesHost = hostsServed(copy).some((host) =>
    hostsServed(original).some((taken) => overlaps(host, taken) || overlaps(taken, host)),
  );
  const shared: (readonly [SharedKey, boolean])[] = [
    ['router.ingress', own.ingress !== undefined && sharesHost],
    ['router.gateway', own.gateway !== undefined && sharesHost],
    ['router.nodePort', isTaken(own.nodePort)],
    ['router.tls.nodePort', isTaken(own.tls?.nodePort)],
    // They may name a fixed address or a DNS name.
    [
      'router.annotations',
      own.annotations !== undefined && isDeepStrictEqual(own.annotations, other.annotations),
    ],
  ];
  return shared.flatMap(([key, isShared]) => (isShared ? [key] : []));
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

export function withoutKeys(spec: AppSpec, keys: readonly SharedKey[]): AppSpec {
  // Each of the keys is optional.
  return omit(spec, keys, '') as AppSpec;
}

function omit(map: object, keys: readonly string[], prefix: string): object {
  const kept = entriesOf(map).filter(([key]) => !keys.includes(prefix + key));
  return Object.fromEntries(
    kept.map(([key, value]) => [key, isMap(value) ? omit(value, keys, `${prefix}${key}.`) : value]),
  );
}
