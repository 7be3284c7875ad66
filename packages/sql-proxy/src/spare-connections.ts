/**
 * Keeps the server connections of clients that have left, for the next client with the same login. That saves applications which connect
 * for each request a thread and a TLS handshake. clear-connection.ts makes such a connection like a new one.
 */
import type { Login } from './protocol/handshake.ts';
import type { Route } from './routing/route-table.ts';
import type { ServerConnection } from './server-connection.ts';

/** All values are in ms. */
const TIMING = {
  /** A spare connection counts against its account's limit, and has the server's settings of when it was cleared. */
  kept: 1_000,
  /** Clients come and go if two have left within this long. */
  churn: 2_000,
} as const;
const MOST_SPARES = 64;

interface Spare {
  readonly server: ServerConnection;
  readonly user: string;
  readonly key: string;
  /** The revision of its route. */
  readonly revision: number | undefined;
  readonly until: number;
}

export interface SpareOptions {
  /** Logs in again. */
  readonly clear: (server: ServerConnection, login: Login) => Promise<Buffer>;
  /** Called when a connection is added, which `reconsider` must close in time. */
  readonly onUse: () => void;
  readonly clock: () => number;
}

export class SpareConnections {
  readonly #options: SpareOptions;
  /** The latest last. */
  #spares: Spare[] = [];
  #left = { last: -Infinity, before: -Infinity };

  constructor(options: SpareOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#spares.length;
  }

  /** Whether the next client is likely to find a spare connection, or to leave one. */
  get isInDemand(): boolean {
    return this.#options.clock() - this.#left.before < TIMING.churn;
  }

  /** Counts a client that has left. */
  noteLeaving(): void {
    this.#left = { last: this.#options.clock(), before: this.#left.last };
  }

  /** Takes over a connection without a command, and clears it at once, so that its locks and its transaction end. */
  add(server: ServerConnection, login: Login): void {
    const { clear, onUse, clock } = this.#options;
    if (!server.isOpen || !server.isLoggedIn || !this.isInDemand || this.size >= MOST_SPARES)
      return server.close(true);
    const revision = server.route.update?.turn;
    const spare = { server, user: login.user, key: keyOf(login), revision, until: clock() + TIMING.kept };
    this.#spares.push(spare);
    server.setAside(true);
    server.onLost = () => this.#close((one) => one === spare);
    server.onDrain = () => undefined;
    server.clearing = clear(server, login);
    server.clearing.catch(() => server.cut('it could not be cleared'));
    onUse();
  }

  /**
   * Returns a connection with this login, which may still be being cleared.
   * @param claim reserves its id, or refuses it
   */
  take(route: Route, login: Login, claim?: (id: number) => boolean): ServerConnection | undefined {
    const key = keyOf(login);
    const now = this.#options.clock();
    const fits = ({ server, key: own, until }: Spare): boolean =>
      server.route === route && own === key && now < until && claim?.(server.id) !== false;
    const index = this.#spares.findLastIndex(fits);
    if (index !== -1) {
      const server = this.#spares.splice(index, 1)[0]?.server;
      server?.setAside(false);
      return server;
    }
    // The new connection must not be refused because of spare ones.
    const inTheWay = this.#spares.find(({ server, user }) => server.route === route && user === login.user);
    this.#close((one) => one === inTheWay);
    return undefined;
  }

  /** Called when the routes may have changed, and from time to time. */
  reconsider(): void {
    const now = this.#options.clock();
    this.#close(({ server, revision, until }) => now >= until || server.route.update?.turn !== revision);
  }

  close(): void {
    this.#left = { last: -Infinity, before: -Infinity };
    this.closeAll();
  }

  closeAll(): void {
    this.#close(() => true);
  }

  #close(isOver: (spare: Spare) => boolean): void {
    const over = this.#spares.filter(isOver);
    if (over.length === 0) return;
    this.#spares = this.#spares.filter((one) => !over.includes(one));
    for (const { server } of over) server.close(true);
  }
}

/** The attributes are left out, because they name the client's process. Only the performance schema shows them. */
function keyOf({ user, database, capabilities, extensions, collation, maxPacket }: Login): string {
  return `${capabilities} ${extensions} ${collation} ${maxPacket} ${user}\0${database}`;
}
