/** Converts a validated file into the model, with lists instead of maps, tagged value sources, and all defaults. */
import { defined } from '@holdfast/base';
import {
  byPrecedence,
  hostsOf,
  isWildcard,
  parseMatch,
  type RequestMatch,
  type Route,
} from '@holdfast/router/options';
import type { App, Router, RouterTls, ScheduledJob, SecretSource, SmokeRequest } from './model.ts';
import type { AppFile } from './schema/app-schema.ts';
import { toDatabase, toMigrations } from './to-database.ts';
import { toPlacement, toResources } from './to-placement.ts';
import { toService, toSource, toVolumes, unlessEmpty } from './to-service.ts';

/** `file` must have passed the schema and the cross-field validation. */
export function toApp(file: AppFile): App {
  const database = file.database && toDatabase(file.database, file);
  return {
    name: file.name,
    services: Object.entries(file.services).map(([name, service]) => toService(name, service, file)),
    ...defined({
      volumes: unlessEmpty(toVolumes(file)),
      jobs: unlessEmpty(toJobs(file)),
      placement: toPlacement({ ...file, serviceAccount: undefined }),
    }),
    routes: toRoutes(file),
    router: toRouter(file),
    ...(database === undefined ? {} : { database }),
    ...(file.migrations === undefined ? {} : { migrations: toMigrations(file.migrations) }),
    ...defined({
      acknowledge: unlessEmpty(file.acknowledge ?? []),
      ledger: file.ledger,
      backup: file.backup,
      notify: toNotify(file),
      maintenance: toMaintenance(file),
      networkPolicy: toNetworkPolicy(file),
    }),
    logs: file.logs,
    smoke: file.smoke.map(toSmokeRequest),
    imagePullSecrets: file.imagePullSecrets.map(({ name }) => name),
    testing: file.testing ?? false,
    paused: file.paused,
  };
}

function toNetworkPolicy({ networkPolicy = {} }: AppFile): App['networkPolicy'] {
  return Object.keys(networkPolicy).length === 0 ? undefined : defined(networkPolicy);
}

function toNotify({ notify = {} }: AppFile): App['notify'] {
  // The schema allows no other kind of source.
  const sources = Object.entries(defined(notify)).map(
    ([key, source]) => [key, toSource(source, key) as SecretSource] as const,
  );
  return unlessEmpty(Object.fromEntries(sources));
}

function toMaintenance({ maintenance: { page, ...others } = {} }: AppFile): App['maintenance'] {
  return unlessEmpty(defined({ ...others, page: page?.value, pageFile: page?.file }));
}

function toJobs({ jobs = {} }: AppFile): ScheduledJob[] {
  return Object.entries(jobs).map(([name, { timeout, ...job }]) => ({
    name,
    ...job,
    ...defined({ timeout }),
  }));
}

function toSmokeRequest({ body, ...request }: AppFile['smoke'][number]): SmokeRequest {
  return { ...request, ...defined({ body }) };
}

/** Without `routes`, the only HTTP service gets every request. */
function toRoutes(file: AppFile): Route[] {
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

function toRouter(file: AppFile): Router {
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
