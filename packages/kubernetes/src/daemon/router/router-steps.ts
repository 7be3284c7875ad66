/**
 * The planner of one router on Kubernetes. It derives the desired servers from the endpoints and passes them to
 * `planServers`. It adds what only these routers need: they share stick tables, and they receive an owner table some
 * time after the controller made it. Pure.
 *
 * Invariants:
 * - A server is added before the table that includes it.
 * - An instance that is not ready keeps its server in HAProxy, but is not added as a new one.
 * - An instance's stick-table entries are ignored before its server is removed.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  hasStickySessions,
  isBalanced,
  isSticky,
  keepsUsers,
  type ServerSpec,
} from '@holdfast/router/config';
import {
  planServers,
  serverStateOf,
  versionsOf,
  type RoutedInstance,
  type RouterChange,
  type ServiceVersions,
} from '@holdfast/router/plan';
import type { ConfiguredPeer, ObservedRouter, ObservedServer } from '@holdfast/router/runtime';
import type { PublishedBackend } from '../../platform/routers/published-structure.ts';
import { slotCounts, type OwnerTable } from '@holdfast/router/tables';
import { xxh32 } from '@holdfast/sessions/protocol';
import type { Endpoint, TrackedView, RouterView } from './router-view.ts';

/** One change to the running HAProxy. */
export type RouterStep =
  | RouterChange
  /** Reloads for a new structure or a new peer. */
  | { readonly kind: 'reload' }
  /** Aborts the requests in flight on a server whose node is dead. */
  | { readonly kind: 'cut'; readonly service: string; readonly name: string }
  /** Ignores the stick-table entries for these ids, so that their users follow the table. */
  | { readonly kind: 'free'; readonly service: string; readonly ids: readonly number[] }
  /** Tells the peers that the users of these servers have been released. */
  | { readonly kind: 'announce'; readonly ids: readonly number[] }
  /** Stops ignoring the stick-table entries for these ids. */
  | { readonly kind: 'hold'; readonly service: string; readonly ids: readonly number[] };

export interface RunningRouter extends ObservedRouter {
  /** The peers in the active configuration. */
  readonly peers: readonly ConfiguredPeer[];
  /** The `SERVICE/NAME` of each server that is being removed. */
  readonly leaving: ReadonlySet<string>;
  /** The server ids whose stick-table entries are ignored, by stateful service. */
  readonly freed: ReadonlyMap<string, ReadonlySet<number>>;
  /** The ids of the servers whose users some router has released. */
  readonly released: ReadonlySet<number>;
  /** The addresses that no longer acknowledge TCP packets. */
  readonly silent: ReadonlySet<string>;
}

/** A service's desired servers, and the endpoints that cannot be added for now. */
export interface DesiredServers {
  readonly servers: readonly ServerSpec[];
  /** Endpoints whose id collides with another's, which happens about once in a million. */
  readonly refused: readonly Endpoint[];
}

const LARGEST_ID = 2 ** 31 - 2;

/**
 * Returns the numeric id of a pod's server, at least 1. It is the same on every router, so that stick-table entries can
 * be shared.
 */
export function serverId(uid: string): number {
  return (xxh32(Buffer.from(uid)) % LARGEST_ID) + 1;
}

/** Returns a server's key in `RunningRouter.leaving`. */
export const serverKey = (service: string, name: string): string => `${service}/${name}`;

/** A reload comes first. The other steps are for when HAProxy cannot reload yet, so that nothing has to wait for it. */
export function planRouter(view: TrackedView, running: RunningRouter): RouterStep[] {
  const isOther = structureOf(running.generation) !== view.structure.generation;
  const reload: RouterStep[] = isOther || lacksPeer(view, running) ? [{ kind: 'reload' }] : [];
  // With an outdated structure, HAProxy may lack backends, so only its existing stick tables are updated.
  const stepsOf = isOther ? userSteps : backendSteps;
  const steps = view.structure.backends.flatMap((backend) => stepsOf(view, running, backend));
  return [...reload, ...announcements(view, running), ...versionSteps(view, running), ...steps];
}

/** This comes before a new version's first server, whose pages may need it at once. */
function versionSteps(view: TrackedView, running: RunningRouter): RouterStep[] {
  const versions = desiredVersions(view, running.backends);
  return isDeepStrictEqual(versions, running.versions ?? {}) ? [] : [{ kind: 'versions', versions }];
}

export function desiredVersions(view: RouterView, present: ObservedRouter['backends']): ServiceVersions {
  const { backends, earlierVersions = [] } = view.structure;
  const revisionOf = ({ uid }: Endpoint): string =>
    String(earlierVersions.findIndex((uids) => uids.includes(uid)));
  return versionsOf(backends, (service) =>
    (view.endpoints.get(service) ?? [])
      .filter(({ name, ready }) => ready || present[service]?.servers.some((server) => server.name === name))
      .map((endpoint) => ({ ...routedInstance(endpoint), revision: revisionOf(endpoint) })),
  );
}

function routedInstance({ name, ready, terminating }: Endpoint): RoutedInstance {
  if (terminating) return { name, state: 'leaving' };
  return { name, state: ready ? 'ready' : 'unready' };
}

function backendSteps(view: TrackedView, running: RunningRouter, backend: PublishedBackend): RouterStep[] {
  const { changes, removals } = serverSteps(view, running, backend);
  return [
    ...stickTableSteps(view, running, backend, 'hold'),
    ...changes,
    ...tableSteps(view, running, backend),
    ...stickTableSteps(view, running, backend, 'free'),
    ...removals,
    ...cuts(running, backend),
  ];
}

function userSteps(view: TrackedView, running: RunningRouter, backend: PublishedBackend): RouterStep[] {
  return running.freed.has(backend.service) ? stickTableSteps(view, running, backend, 'free') : [];
}

/**
 * Announcements come before the local release, because the sidecar may let the instance stop as soon as that is done.
 */
function announcements(view: TrackedView, running: RunningRouter): RouterStep[] {
  const ids = [...view.released].filter((id) => !running.released.has(id));
  return ids.length === 0 || !hasStickySessions(view.structure) ? [] : [{ kind: 'announce', ids }];
}

/** HAProxy's generation is the structure's generation, a space, and a hash of its peers. */
export function structureOf(generation: string | undefined): string | undefined {
  return generation?.slice(0, Math.max(0, generation.lastIndexOf(' ')));
}

/** Returns the endpoints of a service that belong in the router, given its `present` servers. */
export function desiredServers(
  view: RouterView,
  backend: PublishedBackend,
  present: readonly ObservedServer[],
): DesiredServers {
  const { service } = backend;
  const places = new Map(present.map(({ name, id }) => [name, id]));
  const holds = (endpoint: Endpoint): boolean => places.get(endpoint.name) === serverId(endpoint.uid);
  const taken = new Set<number>();
  const servers: ServerSpec[] = [];
  const refused: Endpoint[] = [];
  // An existing server wins over a new one with the same id.
  const endpoints = (view.endpoints.get(service) ?? []).toSorted(
    (a, b) => Number(holds(b)) - Number(holds(a)),
  );
  const routed = endpoints.map(routedInstance);
  for (const endpoint of endpoints) {
    if (!holds(endpoint) && !mayBeAdded(endpoint, keepsUsers(backend))) continue;
    const { name, host, port } = endpoint;
    const id = serverId(endpoint.uid);
    if (taken.has(id)) refused.push(endpoint);
    else
      servers.push({ name, id, host, port, state: serverStateOf(routedInstance(endpoint), routed, backend) });
    taken.add(id);
  }
  return { servers: servers.toSorted((a, b) => (a.name < b.name ? -1 : 1)), refused };
}

/**
 * A terminating instance is only added for the sake of its sessions. HAProxy's checks find out whether it still
 * responds.
 */
function mayBeAdded({ ready, terminating }: Endpoint, hasSessions: boolean): boolean {
  return terminating ? hasSessions : ready;
}

/** Peers that are gone stay in the configuration until the next reload, because they do no harm. */
function lacksPeer({ structure, peers }: RouterView, running: RunningRouter): boolean {
  if (!hasStickySessions(structure)) return false;
  return peers.some(
    ({ name, host }) => !running.peers.some((peer) => peer.name === name && hostOf(peer.address) === host),
  );
}

/** HAProxy prints `host:port`, with or without brackets around an IPv6 address. */
function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

const serversOf = (running: RunningRouter, service: string): readonly ObservedServer[] =>
  running.backends[service]?.servers ?? [];

/** A server that is being removed is left alone until it is gone. */
function serverSteps(
  view: RouterView,
  running: RunningRouter,
  backend: PublishedBackend,
): Record<'changes' | 'removals', RouterStep[]> {
  const { service } = backend;
  const present = serversOf(running, service);
  const stays = ({ name }: { readonly name: string }): boolean =>
    !running.leaving.has(serverKey(service, name));
  const { changes, removals } = planServers({
    latest: desiredServers(view, backend, present).servers.filter(stays),
    present: present.filter(stays).map((at) => ({ ...at, host: at.address, draining: at.admin !== 'ready' })),
    keepsUsers: keepsUsers(backend),
    isSame: (server, place) => server.id === place.id,
  });
  return {
    changes: changes.map(({ kind, server }) =>
      kind === 'add'
        ? {
            kind,
            service,
            server: {
              ...server,
              stateful: !isBalanced(backend, server.name),
              ...(backend.isHttp2 && { isHttp2: true }),
            },
          }
        : { kind, service, name: server.name },
    ),
    removals: removals.map(({ name }) => ({ kind: 'remove', service, name })),
  };
}

/** Returns the service's table if it is newer than the active one. */
function newerTable(
  view: RouterView,
  running: RunningRouter,
  { service, stateful }: PublishedBackend,
): OwnerTable | undefined {
  const table = view.tables.get(service);
  const active = running.backends[service]?.epoch ?? 0;
  return stateful !== undefined && table !== undefined && table.epoch > active ? table : undefined;
}

/** Returns whether a newer table is waiting for its owners to become available. */
export function awaitsOwners(view: TrackedView, running: RunningRouter): boolean {
  return view.structure.backends.some((backend) => {
    const table = newerTable(view, running, backend);
    return table !== undefined && !mayBePublished(table, view, running);
  });
}

/**
 * A table is published once its owners can take users. Kubernetes may report a new pod much later than the controller
 * assigns it slots, and waiting does no harm while the active table works. If the active table does not work either,
 * the new one is better.
 */
function mayBePublished(table: OwnerTable, view: TrackedView, running: RunningRouter): boolean {
  if (hasItsOwners(table, running)) return true;
  const active = view.active.get(table.service);
  return view.overdue.has(table.service) && (active === undefined || !hasItsOwners(active, running));
}

/** Returns whether every owner is usable. A member without slots only holds session replicas, so it does not count. */
function hasItsOwners(table: OwnerTable, running: RunningRouter): boolean {
  const { service, owners } = table;
  const usable = serversOf(running, service).filter(({ up, admin }) => up && admin === 'ready');
  const names = new Set(usable.map(({ name }) => name));
  if (owners.every((owner) => names.has(owner))) return true;
  const counts = slotCounts(table);
  return owners.every((owner, index) => counts[index] === 0 || names.has(owner));
}

/** Returns whether some users would be sent to an owner that is missing or down. */
export function lacksOwners({ structure, tables }: RouterView, running: RunningRouter): boolean {
  return structure.backends.filter(keepsUsers).some(({ service }) => {
    const table = tables.get(service);
    return table !== undefined && !hasItsOwners(table, running);
  });
}

function tableSteps(view: TrackedView, running: RunningRouter, backend: PublishedBackend): RouterStep[] {
  const table = newerTable(view, running, backend);
  return table !== undefined && mayBePublished(table, view, running) ? [{ kind: 'publish', table }] : [];
}

/**
 * Returns the ids of a service's servers whose stick-table entries should be ignored: those being removed or recently
 * removed.
 */
export function freedIds(
  view: TrackedView,
  backend: PublishedBackend,
  present: readonly ObservedServer[],
): Set<number> {
  const desired = new Set(desiredServers(view, backend, present).servers.map(({ id }) => id));
  const going = present.map(({ id }) => id).filter((id) => !desired.has(id));
  const freed = [...going, ...(view.freed.get(backend.service) ?? [])];
  return new Set(freed.filter((id) => !desired.has(id)));
}

function stickTableSteps(
  view: TrackedView,
  running: RunningRouter,
  backend: PublishedBackend,
  kind: 'free' | 'hold',
): RouterStep[] {
  if (!isSticky(backend)) return [];
  const { service } = backend;
  const desired = freedIds(view, backend, serversOf(running, service));
  const freed = running.freed.get(service) ?? new Set<number>();
  const [these, without] = kind === 'free' ? [desired, freed] : [freed, desired];
  const ids = [...these].filter((id) => !without.has(id));
  return ids.length === 0 ? [] : [{ kind, service, ids }];
}

/** Returns the servers that are down but have requests in flight, which may never get a response. */
export function downWithRequests({ backends }: ObservedRouter): ObservedServer[] {
  const servers = Object.values(backends).flatMap((backend) => backend.servers);
  return servers.filter(({ up, currentSessions }) => !up && currentSessions > 0);
}

/** Requests are only aborted when HAProxy's checks and the kernel agree that the host is dead. */
function cuts(running: RunningRouter, { service }: PublishedBackend): RouterStep[] {
  const all = new Set(downWithRequests(running));
  return serversOf(running, service)
    .filter((server) => all.has(server) && running.silent.has(server.address))
    .map(({ name }) => ({ kind: 'cut', service, name }));
}
