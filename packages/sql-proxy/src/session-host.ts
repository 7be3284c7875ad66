/** What the proxy provides to its sessions. */
import type { ClientConnection } from './client-connection.ts';
import type { Passwords } from './client-login.ts';
import type { ConnectionIds } from './connection-ids.ts';
import type { Login } from './protocol/handshake.ts';
import type { ClientCommand } from './read-command.ts';
import type { WayBack } from './reads/way-back.ts';
import type { Role } from './routing/routing-update.ts';
import type { Route } from './routing/route-table.ts';
import type { Routes } from './routing/routes.ts';
import type { RunningCommand } from './running-command.ts';
import type { ServerConnection } from './server-connection.ts';
import type { Phase } from './session-phase.ts';
import type { SpareConnections } from './spare-connections.ts';
import type { Place } from './spreading/places.ts';
import type { SpreadAccount } from './spreading/spread-account.ts';
import type { SessionState } from './state/session-state.ts';
import type { StatementBudget } from './statement-budget.ts';
import type { InstanceLabel } from './statistics/instance-label.ts';
import type { WaitingRoom } from './waiting-room.ts';
import type { WriteQueue } from './write-queue.ts';

/**
 * What can happen to a connection:
 * - `moved`: it has left its server, and the client notices at most a pause.
 * - `rolled_back`: it has lost a transaction.
 * - `closed`: it could not move, or would have differed on the next server.
 * - `failed`: a bad packet or a server's refusal has ended it.
 * - `timed_out`, `rejected`: it has waited too long, or too many others wait.
 */
export const EVENTS = ['moved', 'rolled_back', 'closed', 'failed', 'timed_out', 'rejected'] as const;
export type ProxyEvent = (typeof EVENTS)[number];

/** A session as the proxy and other sessions see it. */
export interface SessionView {
  /** The id in its client's greeting, and all by which the client may know it. */
  readonly id: number;
  readonly ids: ConnectionIds;
  readonly phase: Phase['kind'];
  readonly role: Role;
  readonly login: Login;
  readonly label: InstanceLabel | undefined;
  readonly state: SessionState;
  readonly server: ServerConnection | undefined;
  readonly client: ClientConnection;
  /** Where its last statement has run, if it spreads reads. */
  readonly place: Place | undefined;
  /** The connection on which a replica runs its read now, with that connection's login. */
  readonly onReplica: { readonly server: ServerConnection; readonly login: Login } | undefined;
  /** It has read on a replica, which may have shown what the primary has not committed yet. */
  readonly hasReadAhead: boolean;
  isKilled: boolean;
  /** Returns whether its client still waits for the answer to this command. */
  isAwaiting(command: ClientCommand): boolean;
  /** Called when a replica has answered its client. */
  noteReadAhead(): void;
  interrupt(): void;
  close(): void;
}

export interface SessionHost {
  readonly routes: Routes;
  readonly waiting: WaitingRoom;
  readonly passwords: Passwords;
  readonly clock: () => number;
  readonly budget: StatementBudget;
  readonly spares: SpareConnections;
  readonly wayBack: WayBack;
  readonly writes: WriteQueue;
  /** @param ids gets the connection's id, if it is a session's */
  connect(route: Route, ids?: ConnectionIds): ServerConnection;
  /** Returns whether the server has every write that was acknowledged before this call. */
  passBarrier(login: Login, route: Route): Promise<boolean>;
  /** Waits for a limited time until the primary has committed whatever the session has seen on a replica. */
  passBack(session: SessionView, primary: Route): Promise<void>;
  /**
   * Logs in, unless the connection is a spare one.
   * @returns the payload of the server's OK packet
   * @throws CannotContinue, ServerError and ServerLost
   */
  logIn(server: ServerConnection, login: Login): Promise<Buffer>;
  /** Returns undefined unless the session's service has `spreadReads`. */
  spreadAccountOf(session: SessionView): SpreadAccount | undefined;
  hasHidingCode(session: SessionView): Promise<boolean>;
  find(id: number): SessionView | undefined;
  /** With a reason, the event is logged too. */
  count(event: ProxyEvent, session?: SessionView, reason?: string): void;
  /** @throws ServerError if a session that has just logged in must not keep its connection */
  admit(session: SessionView, server: ServerConnection): Promise<void>;
  /** Counts a command that has ended or was abandoned. */
  record(
    session: SessionView,
    running: Pick<RunningCommand, 'command' | 'startedAt'>,
    hasSucceeded: boolean,
  ): void;
  /** A client may have changed the server's defaults. */
  onGlobalsSet(): void;
  /** A client is about to see the ids of all connections. */
  onIdsShown(): void;
  /** A session has left its server, which a drain may have waited for. */
  onSessionLeft(): void;
  onSessionClosed(session: SessionView): void;
}
