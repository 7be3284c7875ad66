/** A session's connection to its current server, and what the routes allow it to do there. */
import type { ReadGate } from './reads/read-gate.ts';
import type { Role } from './routing/routing-update.ts';
import type { Verdict } from './routing/route-table.ts';
import type { Routes } from './routing/routes.ts';
import type { ServerConnection } from './server-connection.ts';

export class ServerLink {
  readonly server: ServerConnection;
  readonly #routes: Routes;
  readonly #role: Role;
  /** The server has the session's state. */
  hasState = false;
  /** Set for a session that only reads. */
  gate: ReadGate | undefined;
  #isDrained = false;

  constructor(server: ServerConnection, routes: Routes, role: Role) {
    this.server = server;
    this.#routes = routes;
    this.#role = role;
  }

  /**
   * After a drain, a server that has given up its role can still finish a read and report the session's state. Its agent ends whatever
   * must not go on there. The verdict is then `leave`: the session sends no further command.
   * @param isActive whether the session has work, which keeps the route confirmed
   * @param isOnlyReading whether it has neither open work nor a command that may write
   */
  verdict(isActive: boolean, isOnlyReading: boolean): Verdict | 'leave' {
    const { route } = this.server;
    const verdict = this.#routes.verdict(route, this.#role, isActive);
    if (verdict === 'use' || verdict === 'improve' || verdict === 'finish') {
      this.#isDrained = verdict === 'finish';
      return verdict;
    }
    return this.#isDrained && isOnlyReading && this.#routes.isSupervised(route) ? 'leave' : verdict;
  }
}
