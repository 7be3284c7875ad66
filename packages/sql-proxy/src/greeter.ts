/**
 * Finds the greeting for a new client. It is that of a real server, so the version and the connection's id are the server's own. Drivers
 * allow a login only a few seconds, so during a longer pause the client gets an earlier greeting, and its first statement waits instead.
 */
import type { ConnectionIds } from './connection-ids.ts';
import { newScramble, type Greeting } from './protocol/handshake.ts';
import type { Role } from './routing/routing-update.ts';
import type { Route } from './routing/route-table.ts';
import type { ServerConnection } from './server-connection.ts';
import type { SessionHost } from './session-host.ts';

export interface Welcome {
  readonly greeting: Greeting;
  /** The connection that has sent it. */
  readonly server: ServerConnection | undefined;
  /** No server has been available for a while. */
  readonly isLate?: boolean;
}

/** A greeting has the server's defaults, such as `autocommit`, which drivers rely on. So it is repeated for only this many ms. */
const GREETING_AGE = 1_000;

interface KnownGreeting {
  readonly greeting: Greeting;
  /** The update under which it came. */
  readonly revision: string;
  readonly until: number;
}

export class Greeter {
  readonly #host: SessionHost;
  /** For each client that waits, what to do after a change. */
  readonly #attempts = new Set<() => void>();
  #last: Greeting | undefined;
  /** Each server's last greeting. */
  #known = new WeakMap<Route, KnownGreeting>();

  constructor(host: SessionHost) {
    this.#host = host;
  }

  /** Called when the routes may have changed, and while clients wait. */
  reconsider(): void {
    for (const attempt of this.#attempts) attempt();
  }

  /** Called when the servers' defaults may have changed. */
  forget(): void {
    this.#known = new WeakMap();
  }

  /** @throws ServerError that the client is to get */
  async welcome(role: Role, ids: ConnectionIds, hasLeft: () => boolean): Promise<Welcome> {
    const quick = this.#withoutConnection(role);
    if (quick !== undefined) return quick;
    const { waiting } = this.#host;
    const { promise, resolve, reject } = Promise.withResolvers<Welcome>();
    let server: ServerConnection | undefined;
    const attempt = (): void => {
      if (hasLeft()) return reject(new Error('the client has left'));
      if (this.#last !== undefined && waiting.isLongForLogin(attempt))
        return resolve({
          greeting: { ...this.#last, scramble: newScramble() },
          server: undefined,
          isLate: true,
        });
      const next = this.#replacement(server, role, ids);
      if (next === undefined) return;
      server = next;
      next.greeting.then(
        (greeting) => {
          this.#last = greeting;
          const until = this.#host.clock() + GREETING_AGE;
          this.#known.set(next.route, { greeting, revision: revisionOf(next.route), until });
          resolve({ greeting, server: next });
        },
        (error: unknown) => {
          if (next.isOpen) reject(error);
        },
      );
    };
    this.#attempts.add(attempt);
    waiting.add(attempt, reject);
    attempt();
    let welcome: Welcome | undefined;
    try {
      welcome = await promise;
      return welcome;
    } finally {
      this.#attempts.delete(attempt);
      waiting.remove(attempt);
      if (server !== welcome?.server) server?.close(false);
    }
  }

  /**
   * While clients come and go, a connection is chosen only after the login, which a spare one must match. The greeting then has an id of
   * the proxy's own, so a late `KILL` with that id cannot hit the connection's next client.
   */
  #withoutConnection(role: Role): Welcome | undefined {
    const { spares, routes, clock } = this.#host;
    const route = spares.isInDemand ? routes.choose(role) : undefined;
    const known = route && this.#known.get(route);
    if (route === undefined || known?.revision !== revisionOf(route) || clock() >= known.until)
      return undefined;
    return { greeting: { ...known.greeting, scramble: newScramble() }, server: undefined };
  }

  /** Returns a new connection, unless the present one may still greet. */
  #replacement(
    present: ServerConnection | undefined,
    role: Role,
    ids: ConnectionIds,
  ): ServerConnection | undefined {
    const { routes } = this.#host;
    const verdict = present && routes.verdict(present.route, role, true);
    if (typeof verdict === 'object') present?.cut(verdict.cut);
    const route = present?.isOpen === true ? undefined : routes.choose(role);
    if (route === undefined) return undefined;
    const server = this.#host.connect(route, ids);
    server.onLost = () => routes.noteRefusal(route);
    return server;
  }
}

function revisionOf({ update }: Route): string {
  return `${update?.run} ${update?.turn}`;
}
