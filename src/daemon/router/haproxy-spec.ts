/** What HAProxy is configured with, from what a router sees. Pure. */
import { defined } from '../../base/defined.ts';
import type { PublishedStructure } from '../../routing/router/published-structure.ts';
import type { ObservedRouter } from '../../routing/router/runtime/haproxy-router.ts';
import { isPinning, type RouterSpec } from '../../routing/router/config/router-spec.ts';
import type { RouterStructure } from '../../routing/router/router-changes.ts';
import { xxh32 } from '../../protocol/xxh32.ts';
import { PORTS } from '../../platform/kubernetes/objects/names.ts';
import { freedIds, serverId, wantedServers } from './fleet-plan.ts';
import {
  runtimeSocket,
  selfOf,
  type RouterSettings,
} from '../../platform/kubernetes/objects/router-settings.ts';
import type { RecalledView, RouterView } from './router-view.ts';

/** @param ends the router is ending, so its clients should go elsewhere */
export function routerStructure(
  settings: RouterSettings,
  view: RecalledView,
  { present, ends }: { readonly present: ObservedRouter['backends']; readonly ends: boolean },
): RouterStructure {
  return {
    spec: { ...routerSpec(settings, view, present), ends },
    tableOf: (service) => view.tables.get(service),
    freedOf: (backend) => freedIds(view, backend, present[backend.service]?.servers ?? []),
    certificate: view.structure.tls && view.certificate?.pem,
  };
}

/** The whole configuration; instances that are not ready keep the places that `present` has them in. */
function routerSpec(
  settings: RouterSettings,
  view: RouterView,
  present: ObservedRouter['backends'],
): RouterSpec {
  const { structure, peers } = view;
  const others = peers.map(({ name, host }) => ({ name, host, port: PORTS.pins }));
  return {
    // A reload is seen by another generation, so the routers that the file names are part of it.
    generation: `${structure.generation} ${xxh32(Buffer.from(JSON.stringify(others))).toString(16)}`,
    host: settings.host,
    port: PORTS.service,
    ...tlsSpec(structure.tls),
    ...defined({ trustedProxies: structure.trustedProxies, isProxied: structure.isProxied }),
    sockets: {
      runtime: runtimeSocket(settings),
      peer: `${settings.folder}/peer.sock`,
      next: `${settings.folder}/next.sock`,
    },
    fleet: { self: selfOf(settings), others },
    routes: structure.routes,
    backends: structure.backends.map((backend) => {
      const { service, readyPath, checkMs, stateful } = backend;
      const { servers } = wantedServers(view, backend, present[service]?.servers ?? []);
      return { service, readyPath, servers, ...defined({ checkMs, stateful }) };
    }),
  };
}

function tlsSpec(tls: PublishedStructure['tls']): Pick<RouterSpec, 'tls'> {
  if (tls === undefined) return {};
  return { tls: { port: PORTS.tls, ...defined({ redirect: tls.redirect }) } };
}

/** The ids of all endpoints by service with pins. */
export function knownIds({ structure, endpoints }: RouterView): Map<string, number[]> {
  const pinning = structure.backends.filter(isPinning);
  return new Map(
    pinning.map(({ service }) => [service, (endpoints.get(service) ?? []).map(({ uid }) => serverId(uid))]),
  );
}

/** Instances that can't be routed to because another one of their service has the same id. */
export function refusedInstances(
  { structure, ...view }: RouterView,
  present: ObservedRouter['backends'],
): string[] {
  return structure.backends.flatMap((backend) => {
    const servers = present[backend.service]?.servers ?? [];
    return wantedServers({ structure, ...view }, backend, servers).refused.map(({ name }) => name);
  });
}
