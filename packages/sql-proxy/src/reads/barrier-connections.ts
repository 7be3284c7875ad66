/** Puts the read barrier's questions to the servers, over one connection of the proxy's own to each. */
import type { Login } from '../protocol/handshake.ts';
import type { Route } from '../routing/route-table.ts';
import type { ServerConnection } from '../server-connection.ts';
import { awaitPendingCommits } from './pending-commits.ts';
import { includesPosition, isPosition } from './positions.ts';
import type { BarrierServers } from './read-barrier.ts';

/** A connection is closed when it has had no question for this many ms, or has not answered one. */
const IDLE = 10_000;
/** In seconds. It is short because a server cannot become a replica while a session waits there. */
const WAIT = 1;

/** A server that was cloned may have logged nothing yet. */
const LOGGED = "SELECT IF(@@gtid_binlog_pos = '', @@gtid_slave_pos, @@gtid_binlog_pos) LIMIT 1";
const SYNC_WITH_CLUSTER = 'SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1';

interface Channel {
  readonly server: ServerConnection;
  /** Resolves after the login. */
  readonly isGalera: Promise<boolean>;
  readonly idle: NodeJS.Timeout;
  /** What the server has applied. It is forgotten with the connection, which a restore or a new clone ends. */
  applied: string;
}

export interface BarrierConnectionsHost {
  connect(route: Route): ServerConnection;
  logIn(server: ServerConnection, login: Login): Promise<Buffer>;
}

export class BarrierConnections implements BarrierServers {
  readonly #host: BarrierConnectionsHost;
  readonly #channels = new Map<Route, Channel>();
  /** The login of the session that has read last. The questions need no privilege. */
  login: Login | undefined;

  constructor(host: BarrierConnectionsHost) {
    this.#host = host;
  }

  async isGalera(route: Route): Promise<boolean> {
    return (this.#channels.get(route) ?? this.#open(route)).isGalera;
  }

  async position(primary: Route): Promise<string> {
    const { server, isGalera } = this.#use(primary);
    // During a change of topology, a Galera server's own log does not have the whole cluster's writes.
    if (await isGalera) throw new Error('the primary has another topology');
    return positionIn((await server.row(LOGGED))[0]);
  }

  async catchUp(route: Route, position: string): Promise<boolean> {
    const channel = this.#use(route);
    if (await channel.isGalera) {
      await channel.server.query(SYNC_WITH_CLUSTER);
      return true;
    }
    if (includesPosition(channel.applied, position)) return true;
    const wait = `SELECT MASTER_GTID_WAIT('${position}', ${WAIT}), @@gtid_slave_pos LIMIT 1`;
    channel.applied = positionIn((await channel.server.row(wait))[1]);
    return includesPosition(channel.applied, position);
  }

  async settle(primary: Route): Promise<boolean> {
    const { server, isGalera } = this.#use(primary);
    return (await isGalera) ? this.catchUp(primary, '') : awaitPendingCommits(server);
  }

  abandon(route: Route): void {
    const channel = this.#channels.get(route);
    this.#channels.delete(route);
    clearTimeout(channel?.idle);
    channel?.server.close(true);
  }

  close(): void {
    this.login = undefined;
    for (const route of this.#channels.keys()) this.abandon(route);
  }

  #use(route: Route): Channel {
    const channel = this.#channels.get(route) ?? this.#open(route);
    channel.idle.refresh();
    return channel;
  }

  #open(route: Route): Channel {
    const { login } = this;
    if (login === undefined) throw new Error('there is no account to ask with');
    const server = this.#host.connect(route);
    const forget = (): void => {
      if (this.#channels.get(route)?.server === server) this.abandon(route);
    };
    const isGalera = this.#host
      .logIn(server, { ...login, database: '' })
      .then(async () => (await server.row('SELECT @@wsrep_on + 0 LIMIT 1'))[0] === '1');
    isGalera.catch(forget);
    server.onLost = forget;
    const channel = { server, isGalera, idle: setTimeout(forget, IDLE).unref(), applied: '' };
    this.#channels.set(route, channel);
    return channel;
  }
}

function positionIn(text: string | null | undefined): string {
  if (typeof text !== 'string' || !isPosition(text)) throw new Error('the server has sent no position');
  return text;
}
