/**
 * The SQL proxy, which keeps an application's connections open while the database's servers change. Each client has a connection
 * to a server to itself. See ../docs/sql-proxy.md.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { pollUntil, type Log } from '@holdfast/base';
import { serviceOf, spreadUser, withoutSpread } from '@holdfast/mariadb/accounts';
import { clearConnection } from './clear-connection.ts';
import { ClientLogin, LoginRefused, type Passwords } from './client-login.ts';
import { ConnectionIds } from './connection-ids.ts';
import { Greeter } from './greeter.ts';
import { MigratorReserve } from './migrator-reserve.ts';
import { HidingCode } from './moving/hiding-code.ts';
import { offered, type Login, type PasswordHashes } from './protocol/handshake.ts';
import { errorPacket, ServerError } from './protocol/packets.ts';
import { CannotContinue } from './proxy-errors.ts';
import { BarrierConnections } from './reads/barrier-connections.ts';
import { ReadBarrier } from './reads/read-barrier.ts';
import { WayBack } from './reads/way-back.ts';
import type { Role } from './routing/routing-update.ts';
import type { Route } from './routing/route-table.ts';
import type { Routes } from './routing/routes.ts';
import type { RunningCommand } from './running-command.ts';
import { ServerConnection, ServerLost } from './server-connection.ts';
import { EVENTS, type ProxyEvent, type SessionHost, type SessionView } from './session-host.ts';
import { Session } from './session.ts';
import { SpareConnections } from './spare-connections.ts';
import { SpreadAccount } from './spreading/spread-account.ts';
import { StatementBudget } from './statement-budget.ts';
import { examineStatement } from './statistics/examine-statement.ts';
import { StatementRecorder, type RecorderOptions } from './statistics/statement-recorder.ts';
import { WaitingRoom } from './waiting-room.ts';
import { WriteQueue } from './write-queue.ts';
import { DRAIN_TIMING } from './routing/update-feed.ts';

/** All values are in ms. */
const TIMING = {
  /** How often time limits are checked while a connection waits, and otherwise. */
  waiting: 50,
  resting: 1_000,
  /** A client that has not logged in after this long is dropped, as by MariaDB's `connect_timeout`. */
  login: 10_000,
} as const;

export interface SqlProxyOptions {
  readonly routes: Routes;
  readonly passwords: Passwords;
  /** Whether connections to the servers leave this host, and so use TLS. */
  readonly isEncrypted: boolean;
  /** Returns the Unix socket of the server with this port, if that is on this host. */
  readonly socketOf?: (port: number) => string | undefined;
  /** Returns how long a connection waits for a server, in ms. */
  readonly primaryWait: () => number;
  /** Returns whether a service has `spreadReads`. It gets the account's name for a client that is no service's. */
  readonly spreadsReads?: (service: string) => boolean;
  /** Without it, no statement is recorded. */
  readonly statistics?: Pick<RecorderOptions, 'version' | 'report'> & { readonly isOn: () => boolean };
  readonly clock: () => number;
  readonly log: Log;
}

export interface ProxyCounts {
  readonly connections: number;
  readonly waiting: number;
  readonly events: Readonly<Record<ProxyEvent, number>>;
}

export class SqlProxy implements SessionHost {
  readonly routes: Routes;
  readonly waiting: WaitingRoom;
  readonly passwords: Passwords;
  readonly clock: () => number;
  readonly budget = new StatementBudget(() => this.sessions);
  readonly spares: SpareConnections;
  readonly wayBack: WayBack;
  readonly writes = new WriteQueue(() => this.clock());
  readonly recorder: StatementRecorder | undefined;
  readonly #options: SqlProxyOptions;
  readonly #listeners: Server[] = [];
  readonly #probes = new Set<Socket>();
  readonly #sessions = new Map<ConnectionIds, Session>();
  /** An id is taken from its greeting on. */
  readonly #ids = new Map<number, ConnectionIds>();
  readonly #spreadAccounts = new Map<string, SpreadAccount>();
  readonly #hidingCode = new HidingCode();
  readonly #reserve = new MigratorReserve();
  readonly #greeter = new Greeter(this);
  readonly #barrierConnections = new BarrierConnections(this);
  readonly #barrier: ReadBarrier;
  readonly #events = Object.fromEntries(EVENTS.map((event) => [event, 0])) as Record<ProxyEvent, number>;
  #timer: NodeJS.Timeout | undefined;
  #isFast = false;
  #isReportDue = false;

  constructor(options: SqlProxyOptions) {
    const { routes, passwords, primaryWait, clock, log } = options;
    this.routes = routes;
    this.passwords = passwords;
    this.#options = options;
    this.clock = clock;
    this.#barrier = new ReadBarrier(routes, this.#barrierConnections);
    this.wayBack = new WayBack(routes, this.#barrierConnections);
    this.spares = new SpareConnections({
      clear: async (server, login) => clearConnection(server, login, this.#passwordOf(login)),
      onUse: () => this.#schedule(),
      clock,
    });
    this.waiting = new WaitingRoom({
      limit: primaryWait,
      problem: () => routes.problem,
      onEvent: (event, error) => {
        this.count(event);
        log(`a connection gets an error: ${error.message}`, 'warn');
      },
      onUse: () => this.#schedule(),
      clock,
    });
    this.recorder =
      options.statistics &&
      new StatementRecorder({
        ...options.statistics,
        examine: (...statement) => examineStatement(this, ...statement),
        clock: () => performance.now(),
      });
    routes.onChange = () => this.#reconsider();
  }

  get counts(): ProxyCounts {
    return {
      connections: new Set(this.#ids.values()).size,
      waiting: this.waiting.size,
      events: { ...this.#events },
    };
  }

  get sessions(): Session[] {
    return [...this.#sessions.values()];
  }

  /** @returns the port */
  async listen(role: Role, host: string, port: number): Promise<number> {
    // Pipelined commands are still run after the client has finished sending.
    const listener = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
      if (this.#isProbe(socket)) socket.destroy();
      else void this.#accept(socket, role);
    });
    this.#listeners.push(listener);
    await once(listener.listen({ host, port, backlog: 4_096 }), 'listening');
    listener.on('error', (error) => this.#options.log(`can't accept a connection: ${error.message}`, 'warn'));
    return (listener.address() as { port: number }).port;
  }

  /**
   * Resolves when each listener has accepted a connection, behind those of the clients. It involves no server, because a proxy whose
   * database is down does not hang.
   */
  async probe(): Promise<void> {
    const probes = this.#listeners.map(async (listener) => {
      const { address: host, port } = listener.address() as AddressInfo;
      const socket = connect({ host, port }).resume();
      this.#probes.add(socket);
      await once(socket, 'close').finally(() => this.#probes.delete(socket));
    });
    await Promise.all(probes);
  }

  #isProbe(accepted: Socket): boolean {
    if (this.#probes.size === 0) return false;
    const { remoteAddress, remotePort } = accepted;
    return [...this.#probes].some(
      (one) => one.localPort === remotePort && one.localAddress === remoteAddress,
    );
  }

  /** Resolves when no session has a server any more, or when the time for a drain is over. */
  async untilSessionsLeft(): Promise<void> {
    const haveLeft = (): boolean => this.sessions.every(({ server }) => server === undefined);
    await pollUntil(haveLeft, { interval: DRAIN_TIMING.poll, timeout: DRAIN_TIMING.limit });
  }

  close(): void {
    for (const listener of this.#listeners) listener.close();
    for (const session of this.#sessions.values()) session.close();
    this.spares.close();
    this.wayBack.close();
    this.#barrierConnections.close();
    this.routes.close();
    clearTimeout(this.#timer);
  }

  async #accept(socket: Socket, role: Role): Promise<void> {
    const channel = new ClientLogin(socket.on('error', () => socket.destroy()));
    // This notices a client that leaves before its login.
    const onEnd = (): void => void socket.destroy();
    socket.on('end', onEnd).read(0);
    const ids = new ConnectionIds(this.#ids);
    let greeted: ServerConnection | undefined;
    let timer: NodeJS.Timeout | undefined;
    try {
      const {
        server,
        greeting,
        isLate = false,
      } = await this.#greeter.welcome(role, ids, () => socket.destroyed);
      const id = ids.forGreeting(server?.id);
      greeted = server;
      timer = setTimeout(() => {
        this.#options.log(
          `closes a connection that has not logged in within ${TIMING.login / 1_000} s`,
          'warn',
        );
        channel.socket.destroy();
      }, TIMING.login);
      const admission = await channel.admit(offered(greeting, id), this.passwords);
      socket.off('end', onEnd);
      const session = new Session(
        { id, ids, role, channel, admission, server, status: greeting.status, isLate },
        this,
      );
      this.#sessions.set(ids, session);
      session.advance();
      if (this.#timer === undefined) this.#schedule();
    } catch (error) {
      ids.release();
      greeted?.close(false);
      this.#refuse(channel, error);
    } finally {
      clearTimeout(timer);
    }
  }

  #refuse({ socket }: ClientLogin, error: unknown): void {
    if (error instanceof LoginRefused)
      this.#options.log(`refuses a login: ${JSON.stringify(error.message)}`, 'warn');
    if (!(error instanceof ServerError)) {
      socket.destroy();
      return;
    }
    socket.write(errorPacket(error instanceof LoginRefused ? error.sequence : 0, error));
    socket.destroySoon();
  }

  #schedule(): void {
    const isWaiting = this.waiting.size > 0;
    if (this.#timer !== undefined && isWaiting === this.#isFast) return;
    clearTimeout(this.#timer);
    this.#isFast = isWaiting;
    this.#timer = setTimeout(() => this.#tick(), isWaiting ? TIMING.waiting : TIMING.resting).unref();
  }

  #tick(): void {
    this.#timer = undefined;
    this.waiting.expire();
    if (this.waiting.size > 0) this.routes.renewAll();
    this.#reconsider();
    if (this.waiting.size > 0 || this.#sessions.size > 0 || this.spares.size > 0) this.#schedule();
  }

  #reconsider(): void {
    for (const session of this.#sessions.values()) session.reconsider();
    this.spares.reconsider();
    this.#greeter.reconsider();
    this.#barrier.reconsider();
    this.wayBack.reconsider();
    this.#report();
  }

  #report(): void {
    this.#isReportDue = false;
    const { sessions } = this;
    this.routes.report((route) => !sessions.some((session) => session.isLeaving(route)));
  }

  connect(route: Route, ids?: ConnectionIds): ServerConnection {
    return new ServerConnection(route, {
      isEncrypted: this.#options.isEncrypted,
      socketOf: this.#options.socketOf,
      claim: ids && ((id) => ids.claim(id)),
    });
  }

  async logIn(server: ServerConnection, login: Login): Promise<Buffer> {
    const { clearing } = server;
    server.clearing = undefined;
    if (clearing === undefined) return server.logIn(login, this.#passwordOf(login));
    return clearing.catch(() => Promise.reject(new ServerLost('it could not be cleared')));
  }

  #passwordOf({ user }: Login): PasswordHashes {
    const [password] = this.passwords(withoutSpread(user));
    if (password === undefined) throw new CannotContinue('its account no longer exists');
    return password;
  }

  passBarrier(login: Login, route: Route): Promise<boolean> {
    this.#barrierConnections.login = login;
    return this.#barrier.pass(route);
  }

  /** The session's own account may have no connection to spare, and the other one is dropped when `spreadReads` is turned off. */
  async passBack(session: SessionView, primary: Route): Promise<void> {
    const { login } = session;
    const isSpreading = this.spreadAccountOf(session) !== undefined;
    for (const user of isSpreading ? [spreadUser(login.user), login.user] : [login.user]) {
      this.#barrierConnections.login = { ...login, user };
      if (await this.wayBack.confirm(primary)) return;
    }
  }

  spreadAccountOf({ role, label, login }: SessionView): SpreadAccount | undefined {
    const isOn =
      role !== 'reads' && this.#options.spreadsReads?.(label?.service ?? serviceOf(login.user)) === true;
    return isOn
      ? this.#spreadAccounts.getOrInsertComputed(login.user, () => new SpreadAccount(this.clock))
      : undefined;
  }

  hasHidingCode(session: SessionView): Promise<boolean> {
    return this.#hidingCode.exists(this, session);
  }

  find(id: number): SessionView | undefined {
    const ids = this.#ids.get(id);
    return ids && this.#sessions.get(ids);
  }

  count(event: ProxyEvent, session?: SessionView, reason?: string): void {
    this.#events[event] += 1;
    if (session === undefined || reason === undefined) return;
    const what =
      { moved: 'keeps', rolled_back: 'rolls back the transaction of' }[event as string] ?? 'closes';
    const level = event === 'moved' ? 'info' : 'warn';
    this.#options.log(
      `${what} connection ${session.id} of ${serviceOf(session.login.user)}: ${reason}`,
      level,
    );
  }

  async admit({ label }: SessionView, server: ServerConnection): Promise<void> {
    // Only an instance has a version. A migration command or a shell may use the reserve.
    if ((label?.version ?? this.#options.statistics?.version ?? '') === '') return;
    await this.#reserve.check(server, this.#sessions.size, this.#options.clock());
  }

  record(
    session: SessionView,
    { command, startedAt }: Pick<RunningCommand, 'command' | 'startedAt'>,
    hasSucceeded: boolean,
  ): void {
    if (this.#options.statistics?.isOn() === true)
      this.recorder?.record(session, command, startedAt, !hasSucceeded);
  }

  onGlobalsSet(): void {
    this.#greeter.forget();
    this.spares.closeAll();
  }

  onIdsShown(): void {
    for (const { server } of this.#sessions.values()) if (server !== undefined) server.isIdKnown = true;
    this.spares.closeAll();
  }

  onSessionLeft(): void {
    if (this.#isReportDue || !this.routes.awaitsReport) return;
    this.#isReportDue = true;
    setImmediate(() => this.#report());
  }

  onSessionClosed(session: SessionView): void {
    this.#sessions.delete(session.ids);
    session.ids.release();
    this.waiting.remove(session);
    this.writes.leave(session);
    if (this.#sessions.size === 0) this.wayBack.close();
  }
}
