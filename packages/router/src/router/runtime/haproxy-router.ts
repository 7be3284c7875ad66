/**
 * Observes and changes a running HAProxy through its runtime API. Every change is idempotent. Servers added here
 * disappear at a reload unless the configuration file has them too, so write the file first.
 */
import { OperationError } from '@holdfast/base';
import { address, CommandRefused, token, type RuntimeSocket } from '@holdfast/base/haproxy';
import { hostAndPort } from '@holdfast/base/network';
import { connectedTo } from '@holdfast/base/processes';
import { stickTableKey, serverParameters } from '../config/haproxy-backend.ts';
import { isRouteMapFile, NO_ROUTE_BACKEND, REDIRECT_BACKEND } from '../config/route-map.ts';
import { SessionCounts } from './session-counts.ts';
import type { OwnerTable } from '../../owner-table.ts';
import { SHUTDOWN_BACKEND, SHUTDOWN_COMMAND } from '../config/router-shutdown.ts';
import { changesFile, EPOCH_ENTRY, activeEpoch, mapFile } from '../config/router-maps.ts';
import type { ServerSpec } from '../config/router-spec.ts';
import { certificateFile } from '../config/router-tls.ts';
import {
  clientConnections,
  infoField,
  isPeerSyncDone,
  mapNames,
  mapValue,
  stickyServer,
  type ObservedServer,
} from './runtime-replies.ts';
import { clearStickySessions, countStickySessions } from './sticky-sessions.ts';
import { findServer, SERVER_COMMANDS, serversByService } from './running-servers.ts';
import { ServerRemoval } from './server-removal.ts';
import { RequestProgress } from './request-progress.ts';
import { prepareMap } from './swap-map.ts';
import {
  ASSETS_BACKEND,
  parseVersions,
  VERSIONS_FILE,
  versionsMap,
  type ServiceVersions,
} from '../config/skew-protection.ts';
import { TablePublisher } from './table-publisher.ts';
import { RATE_TABLE_PREFIX } from '../config/rate-limits.ts';
import { SYNC_BACKEND } from '../config/wait-for-sync.ts';
import { readVersionCounters } from './version-counters.ts';
import type { VersionCounters } from './counters-schema.ts';
import { workerFamily } from './worker-family.ts';

export interface ObservedRouter {
  /** Identifies the active configuration. */
  readonly generation: string | undefined;
  readonly backends: Readonly<Record<string, ObservedBackend>>;
  /** The instances that are asked for missing assets. Absent between releases. */
  readonly versions?: ServiceVersions;
}

export interface ObservedBackend {
  /** The epoch of a stateful service's active owner table. */
  readonly epoch?: number;
  readonly servers: readonly ObservedServer[];
}

export interface NewServer extends Omit<ServerSpec, 'state'> {
  /** Whether users only reach it through a rule, such as the stick table. It is the opposite of `isBalanced`. */
  readonly stateful: boolean;
  readonly isHttp2?: boolean | undefined;
}

/** The backends that are not services. */
const OWN_BACKENDS: ReadonlySet<string> = new Set([
  NO_ROUTE_BACKEND,
  REDIRECT_BACKEND,
  SYNC_BACKEND,
  SHUTDOWN_BACKEND,
  ASSETS_BACKEND,
]);

/** Requests the statistics of the frontends, for all protocols. */
const FRONTENDS = 'show stat -1 1 -1';

export class HaproxyRouter {
  readonly #socket: RuntimeSocket;
  readonly #counts = new SessionCounts(() => performance.now());
  readonly #publisher: TablePublisher;
  readonly #progress: RequestProgress;

  constructor(socket: RuntimeSocket) {
    this.#socket = socket;
    this.#publisher = new TablePublisher(socket);
    this.#progress = new RequestProgress(socket);
  }

  /**
   * Epochs are read before requests are counted, so an idle server that the epoch no longer includes will stay idle.
   * @throws RouterUnreachable
   */
  async observe(signal?: AbortSignal): Promise<ObservedRouter> {
    const [info = '', mapList = '', versionList = ''] = await this.#socket.askAll(
      ['show info', 'show map', `show map ${VERSIONS_FILE}`],
      signal,
    );
    const versions = parseVersions(versionList);
    const maps = mapNames(mapList).filter((map) => !isRouteMapFile(map) && map !== VERSIONS_FILE);
    const questions = [...maps.map((map) => `get map ${map} ${EPOCH_ENTRY}`), ...SERVER_COMMANDS];
    const replies = await this.#socket.askAll(questions, signal);
    const entries = new Map(maps.map((map, index) => [map, mapValue(replies[index] ?? '')]));
    const backends: Record<string, ObservedBackend> = {};
    for (const [service, servers] of serversByService(replies.slice(maps.length))) {
      if (OWN_BACKENDS.has(service) || service.startsWith(RATE_TABLE_PREFIX)) continue;
      const epoch = activeEpoch(entries.get(mapFile(service)), entries.get(changesFile(service)));
      backends[service] = epoch === undefined ? { servers } : { epoch, servers };
    }
    return {
      generation: infoField(info, 'description'),
      backends,
      ...(Object.keys(versions).length > 0 && { versions }),
    };
  }

  /**
   * Counts the requests that began before a reload, for each address. They stay with a former worker, which no longer has the
   * runtime socket, so its connections are counted. Call it after `observe`, so that a reload in between hides none.
   * @throws RouterUnreachable
   */
  async earlierRequests(): Promise<(host: string, port: number) => number> {
    const addresses = connectedTo(workerFamily(await this.#socket.ask('show info')).former);
    return (host, port) => addresses.filter((one) => one === hostAndPort(host, port)).length;
  }

  /** @throws RouterUnreachable */
  versionCounters(): Promise<VersionCounters> {
    return readVersionCounters(this.#socket);
  }

  /** Tells clients with their next response to reconnect elsewhere. Those that stay are served as before. */
  async sendAway(signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(SHUTDOWN_COMMAND, signal);
  }

  /**
   * Counts client connections on the current worker. `present` includes idle connections, over which a client may still
   * send a request without knowing of the shutdown. Idle HTTP/2 connections are not counted, because those clients are
   * notified when HAProxy stops. `made` is the total since the last reload.
   */
  async connections(signal?: AbortSignal): Promise<{ readonly present: number; readonly made: number }> {
    const [info = '', statistics = ''] = await this.#socket.askAll(['show info', FRONTENDS], signal);
    const all = Number(infoField(info, 'CurrConns'));
    const { http2, http2Requests, made } = clientConnections(statistics);
    return { present: http2Requests === 0 ? Math.max(0, all - http2) : all, made };
  }

  /** Returns the active epoch of a stateful service, or undefined if its map has none. */
  async epoch(service: string, signal?: AbortSignal): Promise<number | undefined> {
    return this.#publisher.epoch(service, signal);
  }

  /**
   * Adds and enables a server, or updates the address of one with the same name. Its sticky sessions stay, so clear
   * them if it is a new process.
   * @throws OperationError when the name is in use with another id
   */
  async addServer(service: string, server: NewServer, signal?: AbortSignal): Promise<void> {
    const at = `${token(service, 'service')}/${token(server.name, 'instance')}`;
    const present = await findServer(this.#socket, { service, name: server.name }, signal);
    if (present === undefined) {
      const parameters = serverParameters(server.id, !server.stateful, server.isHttp2);
      const command = `add server ${at} ${address(server.host, server.port)} ${parameters}`;
      const reply = await this.#socket.ask(command, signal);
      if (!reply.includes('New server registered')) throw new CommandRefused(command, reply);
    } else if (present.id !== server.id) {
      throw new OperationError(`The router has ${at} with the id ${present.id} instead of ${server.id}`);
    } else if (present.address !== server.host || present.port !== server.port) {
      await this.#socket.ask(`set server ${at} addr ${server.host} port ${server.port}`, signal);
    }
    await this.readyServer(service, server.name, signal);
  }

  /** Stops new requests to a server, and lets those in flight finish. HAProxy's own `drain` would let sticky users through. */
  async drainServer(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(`set server ${service}/${name} state maint`, signal);
  }

  /** Enables a server. Its health checks are turned on too, because a partly added server has none yet. */
  async readyServer(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(`enable health ${service}/${name}`, signal);
    await this.#socket.tell(`set server ${service}/${name} state ready`, signal);
  }

  /**
   * Removes a server, if it exists. Its users follow the table from their next request, so the table must no longer
   * include it. Requests in flight get `graceMs` to finish and are then aborted.
   */
  async removeServer(service: string, name: string, graceMs: number, signal?: AbortSignal): Promise<void> {
    await new ServerRemoval(this.#socket, { service, name }, signal).remove(graceMs);
  }

  /**
   * Aborts the requests in flight on a server. A retryable request is retried, and may have to be aborted again.
   * HAProxy 2.6 does not count retried requests for the server, so they are looked up among the streams.
   */
  async cutRequests(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await new ServerRemoval(this.#socket, { service, name }, signal).cutRequests();
  }

  async setVersions(versions: ServiceVersions, signal?: AbortSignal): Promise<void> {
    const commit = await prepareMap(
      this.#socket,
      { map: VERSIONS_FILE, text: versionsMap(versions) },
      signal,
    );
    await this.#socket.tell(commit, signal);
  }

  /**
   * Counts the requests on a server that are worth waiting for, also those in former workers. Call it every few seconds.
   * @throws RouterUnreachable
   */
  requestsInProgress(service: string, name: string): Promise<number> {
    return this.#progress.count(service, name);
  }

  /** See `clearStickySessions`. */
  async clearPins(service: string, serverId: number, signal?: AbortSignal): Promise<void> {
    await clearStickySessions(this.#socket, { service, serverId }, signal);
    this.#counts.forget(`${service}/${serverId}`);
  }

  /** See `countStickySessions`. A large count may be up to a minute old. */
  async pinCount(service: string, serverId: number, signal?: AbortSignal): Promise<number> {
    const count = (): Promise<number> => countStickySessions(this.#socket, { service, serverId }, signal);
    return this.#counts.of(`${service}/${serverId}`, count);
  }

  /**
   * Returns whether a reload now would preserve the stick tables. It would not for 5 s after a fresh start, while
   * HAProxy waits for a peer to sync from and passes nothing on.
   */
  async pinsSurviveReload(signal?: AbortSignal): Promise<boolean> {
    return isPeerSyncDone(await this.#socket.ask('show peers', signal));
  }

  /** Returns the instance that a user's sticky session points to. */
  async pinOf(service: string, key: string, signal?: AbortSignal): Promise<string | undefined> {
    const command = `show table ${token(service, 'service')} key ${stickTableKey(key)}`;
    return stickyServer(await this.#socket.ask(command, signal));
  }

  /**
   * Activates a table, unless its epoch is already active. Only one process at a time may update a router, because the
   * older of two simultaneous tables could win.
   * @throws OperationError when a newer table is active, from which the caller must then start
   */
  async publishTable(table: OwnerTable, signal?: AbortSignal): Promise<void> {
    await this.#publisher.publish(table, signal);
  }

  /**
   * Uses this certificate for new connections. Existing connections continue, and setting the active certificate again
   * is harmless.
   * @param pem the chain and the private key
   * @throws CommandRefused, in which case the previous certificate stays active
   */
  async setCertificate(index: number, pem: string, signal?: AbortSignal): Promise<void> {
    const file = certificateFile(index);
    const steps = [
      { command: `set ssl cert ${file} <<\n${pem}`, done: /^Transaction (created|updated)/ },
      { command: `commit ssl cert ${file}`, done: /^Success!$/m },
    ];
    for (const { command, done } of steps) {
      const reply = await this.#socket.ask(command, signal);
      if (done.test(reply)) continue;
      await this.#socket.ask(`abort ssl cert ${file}`, signal);
      throw new CommandRefused(command, reply);
    }
  }
}
