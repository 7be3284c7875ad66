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
  readonly drained: () => DrainProgress | undefined;
  readonly releaseUsers: (service: string, name: string) => Promise<void>;
}

type QuerySources = Pick<RouterQueryDependencies, 'haproxy' | 'view'>;

export function routerQueries(parts: RouterQueryDependencies): RouterQueries {
  const { haproxy, pins, token, report, releaseUsers } = parts;
  return {
    get isReady() {
      return parts.isReady();
    },
    token,
    report,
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
