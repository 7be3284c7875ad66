/** Implements the state API's queries with live data from HAProxy. */
import { OperationError } from '@holdfast/base';
import type {
  RoutedInstanceState,
  RoutedServerState,
  RouterState,
} from '../../platform/routers/router-state.ts';
import type {
  DrainProgress,
  HaproxyRouter,
  ObservedBackend,
  ObservedRouter,
  SharedStickTables,
} from '@holdfast/router/runtime';
import { keepsUsers } from '@holdfast/router/config';
import { structureOf } from './router-steps.ts';
import type { Endpoint, RouterView } from './router-view.ts';
import type { RouterQueries } from './state-api.ts';

export interface RouterQueryDependencies {
  readonly haproxy: HaproxyRouter;
  readonly pins: SharedStickTables;
  readonly view: () => RouterView | undefined;
  readonly isReady: () => boolean;
  readonly token: () => Promise<string>;
  readonly report: RouterQueries['report'];
  readonly totals: RouterQueries['totals'];
  readonly drained: () => DrainProgress | undefined;
  readonly releaseUsers: (service: string, name: string) => Promise<void>;
}

type QuerySources = Pick<RouterQueryDependencies, 'haproxy' | 'view'>;

export function routerQueries(parts: RouterQueryDependencies): RouterQueries {
  const { haproxy, pins, token, report, totals, releaseUsers } = parts;
  /** When each instance of a closed service first asked whether it may stop. */
  const closedSince = new Map<string, number>();
  return {
    get isReady() {
      return parts.isReady();
    },
    token,
    report,
    totals,
    async state(): Promise<RouterState> {
      const asked = [haproxy.observe(), pins.peers(), pins.lesson()] as const;
      const [observed, { peers }, lesson] = await Promise.all(asked);
      const drained = parts.drained();
      return {
        ready: parts.isReady(),
        generation: structureOf(observed.generation) ?? '',
        peers: peers.map(({ name }) => name),
        pins: lesson.pins,
        pinsKnown: lesson.known,
        ...(drained && drained.generation === observed.generation && { openToUsers: drained.open }),
        services: await services(parts, observed),
      };
    },
    async instance(service, name): Promise<RoutedInstanceState> {
      if (!parts.isReady()) throw new OperationError('The router is not ready or is shutting down');
      if (parts.view()?.structure.closed?.services.includes(service) === true)
        return closedState(parts, { service, name }, closedSince.getOrInsert(name, performance.now()));
      if (parts.view()?.structure.closed === undefined) closedSince.clear();
      return instanceState(parts, service, name);
    },
    releaseUsers,
    versions: () => haproxy.versionCounters(),
    pinOf: (service, key) => haproxy.pinOf(service, key),
  };
}

async function services(asking: QuerySources, observed: ObservedRouter): Promise<RouterState['services']> {
  const entries = Object.entries(observed.backends).map(async ([service, { epoch, servers }]) => {
    const endpoints = asking.view()?.endpoints.get(service) ?? [];
    const about = servers.map((server) => routedServer(asking, { service, epoch, server, endpoints }));
    return [
      service,
      { ...(epoch === undefined ? {} : { epoch }), servers: await Promise.all(about) },
    ] as const;
  });
  return Object.fromEntries(await Promise.all(entries));
}

interface ServerInBackend {
  readonly service: string;
  readonly epoch: number | undefined;
  readonly server: ObservedBackend['servers'][number];
  readonly endpoints: readonly Endpoint[];
}

/** Sticky sessions are only counted for terminating servers, because that scans the whole table. */
async function routedServer({ haproxy }: QuerySources, backend: ServerInBackend): Promise<RoutedServerState> {
  const { service, epoch, server, endpoints } = backend;
  const { name, up, admin, currentSessions: requests, allSessions: served } = server;
  if (epoch === undefined) return { name, up, draining: admin !== 'ready', requests, served };
  const draining = endpoints.some((endpoint) => endpoint.name === name && endpoint.terminating);
  if (!draining) return { name, up, draining, requests, served };
  return { name, up, draining, requests, served, pins: await haproxy.pinCount(service, server.id) };
}

/**
 * The epoch is read first, then requests, then sticky sessions. An instance with neither, at an epoch that does not
 * include it, will get no more from this router.
 */
async function instanceState(
  { haproxy, view }: QuerySources,
  service: string,
  name: string,
): Promise<RoutedInstanceState> {
  const backend = (await haproxy.observe()).backends[service];
  // A service that is no longer routed gets no users.
  if (backend === undefined)
    return { closed: true, users: 0, ...(view()?.structure.replica && { isReplicaSite: true }) };
  const server = backend.servers.find((candidate) => candidate.name === name);
  if (view()?.structure.backends.some((one) => one.service === service && !keepsUsers(one)) === true)
    return { closed: server?.admin !== 'ready', users: await haproxy.requestsInProgress(service, name) };
  const table = view()?.tables.get(service);
  const isActive = backend.epoch === (table?.epoch ?? 0);
  const closed = isActive && table?.owners.includes(name) !== true;
  if (server === undefined) return { closed, users: 0 };
  const requests = server.currentSessions + (await haproxy.earlierRequests())(server.address, server.port);
  return { closed, users: Math.max(requests, await haproxy.pinCount(service, server.id)) };
}

/** How long the requests of a closed service's instance may hold up its replacement, in ms. It then still has its `stop` time. */
const CLOSED_DRAIN_MS = 10_000;

/** No instance could take the sessions of a closed service, as on a replica site. So only its requests are waited for. */
async function closedState(
  { haproxy }: QuerySources,
  { service, name }: { readonly service: string; readonly name: string },
  since: number,
): Promise<RoutedInstanceState> {
  const server = (await haproxy.observe()).backends[service]?.servers.find((one) => one.name === name);
  const isOver = server === undefined || performance.now() - since > CLOSED_DRAIN_MS;
  const users = isOver
    ? 0
    : server.currentSessions + (await haproxy.earlierRequests())(server.address, server.port);
  return { closed: true, users, isReplicaSite: true };
}
