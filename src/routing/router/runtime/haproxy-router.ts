/**
 * The running router, seen and changed over its runtime socket. Every change is idempotent: done again,
 * it finds things as they are to be. Servers added here vanish at a reload unless the configuration
 * file has them too: write the file first.
 */
import { OperationError } from '../../../base/errors.ts';
import { pinKey, serverParameters } from '../config/haproxy-backend.ts';
import { NO_ROUTE_BACKEND } from '../config/haproxy-config.ts';
import { fullPins } from './full-pins.ts';
import { address, token } from '../config/haproxy-words.ts';
import type { OwnerTable } from '../../owner-table.ts';
import { END_BACKEND, END_COMMAND } from '../config/router-end.ts';
import { changesFile, EPOCH_ENTRY, epochInForce, mapFile } from '../config/router-maps.ts';
import type { ServerSpec } from '../config/router-spec.ts';
import { CERTIFICATE_FILE } from '../config/router-tls.ts';
import {
  clientConnections,
  hasLearned,
  infoField,
  mapNames,
  mapValue,
  pinnedServer,
} from './runtime-replies.ts';
import type { ObservedServer } from './runtime-replies.ts';
import { CommandRefused } from './runtime-socket.ts';
import type { RuntimeSocket } from './runtime-socket.ts';
import { clearPins, countPins } from './running-pins.ts';
import { findServer, SERVER_QUESTIONS, serversByService } from './running-servers.ts';
import { ServerRemoval } from './server-removal.ts';
import { TablePublisher } from './table-publisher.ts';
import { PINS_BACKEND } from '../config/wait-for-pins.ts';

export interface ObservedRouter {
  /** Which configuration is in force. */
  readonly generation: string | undefined;
  readonly backends: Readonly<Record<string, ObservedBackend>>;
}

export interface ObservedBackend {
  /** Epoch of the owner table in force; stateful services only. */
  readonly epoch?: number;
  readonly servers: readonly ObservedServer[];
}

export interface NewServer extends Omit<ServerSpec, 'state'> {
  /** Users come to it by pin and table only. With hand-over any instance can take a request, so it is not. */
  readonly stateful: boolean;
}

/** Backends that are no services. */
const OWN_BACKENDS: ReadonlySet<string> = new Set([NO_ROUTE_BACKEND, PINS_BACKEND, END_BACKEND]);

/** What listens, with the figures of all protocols. */
const FRONTENDS = 'show stat -1 1 -1';

export class HaproxyRouter {
  readonly #socket: RuntimeSocket;
  readonly #publisher: TablePublisher;

  constructor(socket: RuntimeSocket) {
    this.#socket = socket;
    this.#publisher = new TablePublisher(socket);
  }

  /**
   * Epochs are read before requests are counted: a server without requests at an epoch that no longer
   * names it will get none. @throws RouterUnreachable
   */
  async observe(signal?: AbortSignal): Promise<ObservedRouter> {
    const [info = '', mapList = ''] = await this.#socket.askAll(['show info', 'show map'], signal);
    const maps = mapNames(mapList);
    const questions = [...maps.map((map) => `get map ${map} ${EPOCH_ENTRY}`), ...SERVER_QUESTIONS];
    const replies = await this.#socket.askAll(questions, signal);
    const entries = new Map(maps.map((map, index) => [map, mapValue(replies[index] ?? '')]));
    const backends: Record<string, ObservedBackend> = {};
    for (const [service, servers] of serversByService(replies.slice(maps.length))) {
      if (OWN_BACKENDS.has(service)) continue;
      const epoch = epochInForce(entries.get(mapFile(service)), entries.get(changesFile(service)));
      backends[service] = epoch === undefined ? { servers } : { epoch, servers };
    }
    return { generation: infoField(info, 'description'), backends };
  }

  /** Clients are told with their next answer to connect elsewhere; who does not is served as before. */
  async sendAway(signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(END_COMMAND, signal);
  }

  /**
   * `present`: connections of clients at the worker that takes new ones, idle ones too, by which somebody may ask without
   * having heard that the router ends. Clients of HTTP/2 hear of it when HAProxy stops: without a request they do not
   * count. `made`: how many there have been so far; a reload begins anew.
   */
  async connections(signal?: AbortSignal): Promise<{ readonly present: number; readonly made: number }> {
    const [info = '', statistics = ''] = await this.#socket.askAll(['show info', FRONTENDS], signal);
    const all = Number(infoField(info, 'CurrConns'));
    const { http2, http2Requests, made } = clientConnections(statistics);
    return { present: http2Requests === 0 ? Math.max(0, all - http2) : all, made };
  }

  /** Epoch of the table in force of a stateful service; undefined when its map has none. */
  async epoch(service: string, signal?: AbortSignal): Promise<number | undefined> {
    return this.#publisher.epoch(service, signal);
  }

  /**
   * Adds a server and lets it take requests; one of that name gets the new address. Pins that it has
   * stay: clear them when it is a new incarnation.
   * @throws OperationError when the name is in use with another id
   */
  async addServer(service: string, server: NewServer, signal?: AbortSignal): Promise<void> {
    const at = `${token(service, 'service')}/${token(server.name, 'instance')}`;
    const present = await findServer(this.#socket, { service, name: server.name }, signal);
    if (present === undefined) {
      const parameters = serverParameters(server.id, !server.stateful);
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

  /** No new requests for a stateless service's server; a stateful one's pinned users go on. */
  async drainServer(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(`set server ${service}/${name} state drain`, signal);
  }

  /** Lets a server take requests. A server that was only half added has no checks yet, so they are turned on. */
  async readyServer(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await this.#socket.tell(`enable health ${service}/${name}`, signal);
    await this.#socket.tell(`set server ${service}/${name} state ready`, signal);
  }

  /**
   * Takes a server out. Its users follow the table from their next request on, which must not name it
   * any more; requests in flight get `graceMs` to finish and are cut then. An absent one is fine.
   */
  async removeServer(service: string, name: string, graceMs: number, signal?: AbortSignal): Promise<void> {
    await new ServerRemoval(this.#socket, { service, name }, signal).remove(graceMs);
  }

  /**
   * Ends the requests in flight at a server. One that may be asked again is, and can be ended again. HAProxy 2.6 does not
   * count those at the server that were asked for again, so they are looked for.
   */
  async cutRequests(service: string, name: string, signal?: AbortSignal): Promise<void> {
    await new ServerRemoval(this.#socket, { service, name }, signal).cutRequests();
  }

  /** See `clearPins`. */
  async clearPins(service: string, serverId: number, signal?: AbortSignal): Promise<void> {
    await clearPins(this.#socket, { service, serverId }, signal);
  }

  /** See `countPins`. */
  async pinCount(service: string, serverId: number, signal?: AbortSignal): Promise<number> {
    return countPins(this.#socket, { service, serverId }, signal);
  }

  /**
   * Whether a reload now would keep the pins. For five seconds after HAProxy was started (not reloaded)
   * it would not: it still waits for somebody to learn pins from, and hands none over until then.
   */
  async pinsSurviveReload(signal?: AbortSignal): Promise<boolean> {
    return hasLearned(await this.#socket.ask('show peers', signal));
  }

  /** What to know of services that have nearly as many users as can be pinned; undefined without any. */
  async fullPins(signal?: AbortSignal): Promise<string | undefined> {
    return fullPins(await this.#socket.ask('show table', signal));
  }

  /** The instance that a user is pinned to. */
  async pinOf(service: string, key: string, signal?: AbortSignal): Promise<string | undefined> {
    const command = `show table ${token(service, 'service')} key ${pinKey(key)}`;
    return pinnedServer(await this.#socket.ask(command, signal));
  }

  /**
   * Puts a table in force. Nothing happens when its epoch is in force already. A router is told by one process
   * at a time: of two at the very same moment the older might win.
   * @throws OperationError when a newer one is: whoever made this table has to start from that one
   */
  async publishTable(table: OwnerTable, signal?: AbortSignal): Promise<void> {
    await this.#publisher.publish(table, signal);
  }

  /**
   * New connections get this certificate from now on; those there are go on. Nothing happens when it is in force already.
   * @param pem with the private key @throws CommandRefused, and the one before stays in force
   */
  async setCertificate(pem: string, signal?: AbortSignal): Promise<void> {
    const steps = [
      { command: `set ssl cert ${CERTIFICATE_FILE} <<\n${pem}`, done: /^Transaction (created|updated)/ },
      { command: `commit ssl cert ${CERTIFICATE_FILE}`, done: /^Success!$/m },
    ];
    for (const { command, done } of steps) {
      const reply = await this.#socket.ask(command, signal);
      if (done.test(reply)) continue;
      await this.#socket.ask(`abort ssl cert ${CERTIFICATE_FILE}`, signal);
      throw new CommandRefused(command, reply);
    }
  }
}
