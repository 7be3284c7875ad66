/** Converts `routes` and `router` of a validated file into the model. */
import { defined } from '../base/defined.ts';
import type { RequestMatch, Route, Router, RouterTls } from './model.ts';
import { byPrecedence, hostsOf, isWildcard, parseMatch } from './request-match.ts';
import type { AppFile } from './schema/app-schema.ts';
import { toResources } from './to-placement.ts';

/** Without `routes`, the only HTTP service gets every request. */
export function toRoutes(file: AppFile): Route[] {
  const [only] = Object.entries(file.services).flatMap(([name, { port, protocol }]) =>
    port === 'none' || protocol === 'tcp' ? [] : [name],
  );
  const { stripPrefix = [] } = file.router;
  return Object.entries(file.routes ?? (only === undefined ? {} : { '/': only }))
    .map(([key, service]): Route => {
      return { ...parseMatch(key), service, ...(stripPrefix.includes(key) ? { stripPrefix: true } : {}) };
    })
    .toSorted(byPrecedence);
}

export function toRouter(file: AppFile): Router {
  const { tls, ingress, resources, redirects, rateLimits, stripPrefix: _, ...router } = file.router;
  const { host, port, instances, service, accessLog, retryReads, ...optional } = router;
  const hosts = hostsOf(Object.keys({ ...file.routes, ...redirects }).map(parseMatch));
  return {
    host,
    port,
    instances,
    service,
    ...defined({
      ...optional,
      accessLog: accessLog === true ? accessLog : undefined,
      retryReads: retryReads === false ? retryReads : undefined,
      resources: toResources(resources),
      redirects: redirects && toMatches(redirects),
      rateLimits: rateLimits && toMatches(rateLimits),
      tls: tls && toTls(tls, hosts),
      ingress: ingress && defined(ingress),
    }),
  };
}

function toMatches<Value extends object>(map: Readonly<Record<string, Value>>): (RequestMatch & Value)[] {
  return Object.entries(map)
    .map(([key, value]) => ({ ...parseMatch(key), ...value }))
    .toSorted(byPrecedence);
}

/** The HTTP-01 challenge cannot prove a wildcard, so those need a secret. */
function toTls(tls: NonNullable<AppFile['router']['tls']>, hosts: readonly string[]): RouterTls {
  const { secret, port, redirect, acme, ...optional } = tls;
  const ordered = acme && {
    directory: acme.directory,
    ...defined({ email: acme.email }),
    hosts: [...new Set(acme.hosts ?? hosts.filter((host) => !isWildcard(host)))],
  };
  return { ...defined({ secret }), port, redirect, ...defined({ ...optional, acme: ordered }) };
}
