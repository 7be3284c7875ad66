/** Builds HAProxy's configuration from a router's view. Pure. */
import { defined } from '@holdfast/base';
import { isSticky, type RouterSpec } from '@holdfast/router/config';
import type { RouterStructure } from '@holdfast/router/plan';
import type { ObservedRouter } from '@holdfast/router/runtime';
import type { PublishedStructure } from '../../platform/routers/published-structure.ts';
import { xxh32 } from '@holdfast/sessions/protocol';
import { tlsSecrets } from '@holdfast/spec';
import { PORTS } from '../../platform/objects/names.ts';
import { routerNames } from '../../platform/objects/routing-structure.ts';
import { freedIds, serverId, desiredServers, desiredVersions } from './router-steps.ts';
import { runtimeSocket, selfOf, type RouterSettings } from '../../platform/objects/router-settings.ts';
import type { TrackedView, RouterView } from './router-view.ts';

/** @param ends whether the router is shutting down, so that clients should reconnect elsewhere */
export function routerStructure(
  settings: RouterSettings,
  view: TrackedView,
  { present, ends }: { readonly present: ObservedRouter['backends']; readonly ends: boolean },
): RouterStructure {
  return {
    spec: { ...routerSpec(settings, view, present), ends },
    versions: desiredVersions(view, present),
    tableOf: (service) => view.tables.get(service),
    freedOf: (backend) => freedIds(view, backend, present[backend.service]?.servers ?? []),
    certificates: (view.certificates ?? []).map((certificate) => certificate?.pem),
  };
}

/** Returns the whole configuration. Instances that are not ready keep their servers if `present` has them. */
function routerSpec(
  settings: RouterSettings,
  view: RouterView,
  present: ObservedRouter['backends'],
): RouterSpec {
  const { structure, peers } = view;
  const others = peers.map(({ name, host }) => ({ name, host, port: PORTS.pins }));
  return {
    // A reload is detected by a new generation, so the peers must be part of it.
    generation: `${structure.generation} ${xxh32(Buffer.from(JSON.stringify(others))).toString(16)}`,
    host: settings.host,
    port: PORTS.service,
    ...tlsSpec(structure.tls),
    ...defined({ trustedProxies: structure.trustedProxies, isProxied: structure.isProxied }),
    ...defined({ ingressPort: structure.ingressPort, trustedHeaders: structure.trustedHeaders }),
    ...defined({ redirects: structure.redirects, rateLimits: structure.rateLimits }),
    ...defined({ accessLog: structure.accessLog, replica: structure.replica }),
    ...defined({ maxHeaderSize: structure.maxHeaderSize, retryReads: structure.retryReads }),
    ...defined({ maintenance: structure.maintenance, unavailablePage: structure.unavailablePage }),
    ...defined({ closed: structure.closed }),
    ownNames: routerNames(settings.app, settings.namespace),
    sockets: {
      runtime: runtimeSocket(settings),
      peer: `${settings.folder}/peer.sock`,
      next: `${settings.folder}/next.sock`,
    },
    fleet: { self: selfOf(settings), others },
    routes: structure.routes,
    backends: structure.backends.map((backend) => {
      const { service, readyPath, hasTcpCheck, isHttp2, checkMs, stateful, split } = backend;
      const { servers } = desiredServers(view, backend, present[service]?.servers ?? []);
      return { service, readyPath, servers, ...defined({ hasTcpCheck, isHttp2, checkMs, stateful, split }) };
    }),
  };
}

function tlsSpec(tls: PublishedStructure['tls']): Pick<RouterSpec, 'tls'> {
  if (tls === undefined) return {};
  return {
    tls: { port: PORTS.tls, certificates: tlsSecrets(tls).length, ...defined({ redirect: tls.redirect }) },
  };
}

/** Returns the server ids of all endpoints of each service with sticky sessions. */
export function knownIds({ structure, endpoints }: RouterView): Map<string, number[]> {
  const pinning = structure.backends.filter(isSticky);
  return new Map(
    pinning.map(({ service }) => [service, (endpoints.get(service) ?? []).map(({ uid }) => serverId(uid))]),
  );
}

/** Returns the instances that cannot be routed to because their id collides with another one in the service. */
export function refusedInstances(
  { structure, ...view }: RouterView,
  present: ObservedRouter['backends'],
): string[] {
  return structure.backends.flatMap((backend) => {
    const servers = present[backend.service]?.servers ?? [];
    return desiredServers({ structure, ...view }, backend, servers).refused.map(({ name }) => name);
  });
}
