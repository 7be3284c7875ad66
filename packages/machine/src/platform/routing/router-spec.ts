/** Builds the router's configuration from a resolved application and its instances. Pure. */
import { isIP } from 'node:net';
import { defined } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';
import {
  backendsOf,
  maintenanceRouting,
  routedInstances,
  versionSplits,
  type InstanceObservation,
} from '@holdfast/engine/platform';
import type { BackendSpec, RouterSpec, ServerSpec } from '@holdfast/router/config';
import { serverStateOf } from '@holdfast/router/plan';
import { isProxied, proxyHeaders, tlsSecrets, type App } from '@holdfast/spec';
import type { MachineResolvedApp } from '../resolve-app.ts';

/** The fields of a resolved application that the router depends on. */
export type RoutedApp = Pick<
  MachineResolvedApp,
  'app' | 'routerPort' | 'tlsPort' | 'acmeThumbprint' | 'structure' | 'serving'
>;

/** Returns the whole configuration, with the instances that may receive requests. */
export function routerSpec(
  { app, routerPort, tlsPort, acmeThumbprint, structure, serving }: RoutedApp,
  instances: readonly InstanceObservation[],
  sockets: RouterSpec['sockets'],
): RouterSpec {
  const { host, trustedProxies, redirects, rateLimits, accessLog, maxHeaderSize, retryReads } = app.router;
  return {
    generation: structure,
    host,
    port: routerPort,
    sockets,
    ...tlsSpec(app.router, tlsPort, acmeThumbprint),
    ...defined({
      trustedProxies,
      redirects,
      rateLimits,
      accessLog,
      maxHeaderSize,
      retryReads,
      replica: serving?.idle,
    }),
    ...maintenanceRouting(app, serving),
    trustedHeaders: proxyHeaders(app.router, false),
    ownNames: isIP(host) === 0 ? [host.toLowerCase()] : [],
    isProxied: isProxied(app.router),
    routes: app.routes,
    backends: backendsOf(app, versionSplits(app, serving)).map((backend) => ({
      ...backend,
      servers: serverSpecs(backend, instances),
    })),
  };
}

/** Returns the application's URL. A wildcard address is shown as localhost. */
export function routerUrl({ app, routerPort, tlsPort }: RoutedApp): string {
  const host = isAny(app.router.host) ? 'localhost' : inUrl(app.router.host);
  return tlsPort === undefined ? `http://${host}:${routerPort}` : `https://${host}:${tlsPort}`;
}

function tlsSpec(
  { host, tls }: App['router'],
  port: number | undefined,
  acmeThumbprint: string | undefined,
): Pick<RouterSpec, 'tls'> {
  if (tls === undefined || port === undefined) return {};
  const except = [...LOOPBACK, ...(isAny(host) ? [] : [inUrl(host)])];
  const certificates = tlsSecrets(tls).length + (tls.acme?.hosts.length ?? 0);
  const redirect = tls.redirect ? { port, except: [...new Set(except)] } : undefined;
  return {
    tls: { port, ...(certificates > 1 ? { certificates } : {}), ...defined({ acmeThumbprint, redirect }) },
  };
}

/** Requests to these hosts are not redirected to HTTPS, because they never leave the machine. */
const LOOPBACK = ['127.0.0.1', '[::1]'];

const isAny = (host: string): boolean => host === '0.0.0.0' || host === '::';

function serverSpecs(
  backend: Omit<BackendSpec, 'servers'>,
  instances: readonly InstanceObservation[],
): ServerSpec[] {
  const routed = routedInstances(backend.service, instances);
  return instances.flatMap(({ id: name, ordinal: id, host, port }) => {
    const own = routed.find((one) => one.name === name);
    return own === undefined ? [] : [{ name, id, host, port, state: serverStateOf(own, routed, backend) }];
  });
}
