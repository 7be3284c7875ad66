/**
 * A client's connection, which outlives its connections to servers. session-phase.ts has its phases. `advance` does what is due in the
 * current one, and is called whenever the client, the server or the routes have changed.
 */
import { messageOf } from '@holdfast/base';
import { isMigratorUser } from '@holdfast/mariadb/accounts';
import { approvalFor } from './approve-command.ts';
import { ClientConnection } from './client-connection.ts';
import { authenticate, LoginRefused, type Admission, type ClientLogin } from './client-login.ts';
import type { ConnectionIds } from './connection-ids.ts';
import { IdleReads } from './idle-reads.ts';
import { requestStatus, type Placement } from './moving/keep-results.ts';
import { depart, refresh } from './moving/read-state.ts';
import { arrive, TRACK } from './moving/restore-state.ts';
import { parseChangeUser, type Login } from './protocol/handshake.ts';
import {
  CAPABILITY,
  COMMAND,
  errorPacket,
  HEADER,
  okPacket,
  packet,
  parseOk,
  ServerError,
  splitOk,
} from './protocol/packets.ts';
import { CannotContinue, INTERRUPTED, ROLLED_BACK } from './proxy-errors.ts';
import { CommandReader, type ClientCommand } from './read-command.ts';
import { mayRead, ReadGate } from './reads/read-gate.ts';
import type { Role } from './routing/routing-update.ts';
import { isOneOfSeveral, needsBarrier, type Route, type Verdict } from './routing/route-table.ts';
import { RunningCommand, type CommandOwner } from './running-command.ts';
import { retriesFor } from './schema-change-retries.ts';
import { ServerLost, type ServerConnection } from './server-connection.ts';
import { ServerLink } from './server-link.ts';
import type { SessionHost, SessionView } from './session-host.ts';
import { forClient, LOGGING_IN, nextPhase, type Phase, type SessionEvent } from './session-phase.ts';
import { ReadSpreader } from './spreading/read-spreader.ts';
import type { PreparedStatement } from './state/prepared-statement.ts';
import { SessionState } from './state/session-state.ts';
import { idsShownBy, isDml, setsGlobals } from './state/statement-traits.ts';
import { isWrite } from './write-queue.ts';

export interface SessionStart {
  readonly id: number;
  readonly ids: ConnectionIds;
  readonly role: Role;
  readonly channel: ClientLogin;
  readonly admission: Admission;
  /** The connection whose greeting the client has got, and that greeting's status. */
  readonly server: ServerConnection | undefined;
  readonly status: number;
  /** The client has already waited long for its greeting. */
  readonly isLate: boolean;
}

const NO_RESPONSE = Buffer.alloc(0);
/** These commands do not depend on a transaction. After a rollback they run as usual, and a later command gets the error. */
const INDEPENDENT_OF_TRANSACTION = new Set<number>([
  COMMAND.prepare,
  COMMAND.statistics,
  COMMAND.resetStatement,
  COMMAND.longData,
]);
/** A switchover waits this many ms for a read, and then lets it finish on the old server. */
const SHORT_READ = 250;
/** A command whose client has disconnected is cut off at the proxy's first check after this many ms. */
const LINGER = 1_000;

export class Session implements SessionView, CommandOwner {
  readonly id: number;
  readonly ids: ConnectionIds;
  readonly role: Role;
  readonly client: ClientConnection;
  readonly #host: SessionHost;
  readonly #reader = new CommandReader();
  readonly #idleReads: IdleReads;
  readonly #wasGreetedLate: boolean;
  #phase = LOGGING_IN;
  #link: ServerLink | undefined;
  #admission: Admission;
  #spreader: ReadSpreader | undefined;
  /** Since when its command is on the way over a replica. */
  #detourSince: number | undefined;
  /** The number of its last read on a replica, and whether it has begun another. */
  #lastReadAhead = 0;
  #isReadingAhead = false;
  /** Its last statement has begun a transaction. */
  #hasJustBegun = false;
  #abandonedAt: number | undefined;
  allowsMultiStatements: boolean;
  state = new SessionState();
  isKilled = false;

  constructor(
    { id, ids, role, channel, admission, server, status, isLate }: SessionStart,
    host: SessionHost,
  ) {
    this.id = id;
    this.ids = ids;
    this.role = role;
    this.#admission = admission;
    this.#host = host;
    this.allowsMultiStatements = this.#has(CAPABILITY.multiStatements);
    this.client = new ClientConnection(channel, {
      onInput: () => this.advance(),
      onDrain: () => {
        this.server?.resume();
        this.#spreader?.replica.link?.server.resume();
      },
      onClose: () => this.close(),
    });
    this.#idleReads = new IdleReads({
      state: () => this.state,
      hasHidingCode: () => host.hasHidingCode(this),
      onDue: () => this.advance(),
      clock: host.clock,
    });
    this.state.onStatus(status);
    this.#wasGreetedLate = isLate;
    if (server?.isOpen === true) this.#attach(server);
  }

  get login(): Login {
    return this.#admission.login;
  }

  get label(): Admission['label'] {
    return this.#admission.label;
  }

  get server(): ServerConnection | undefined {
    return this.#link?.server;
  }

  get phase(): Phase['kind'] {
    return this.#phase.kind;
  }

  get place(): SessionView['place'] {
    return this.#spreader?.place;
  }

  get onReplica(): SessionView['onReplica'] {
    const replica = this.#spreader?.replica;
    return replica?.link?.isRunning === true
      ? { server: replica.link.server, login: replica.login }
      : undefined;
  }

  get hasReadAhead(): boolean {
    return !this.#host.wayBack.isConfirmed(this.#lastReadAhead);
  }

  noteReadAhead(): void {
    this.#isReadingAhead = false;
    this.#lastReadAhead = this.#host.wayBack.noteRead();
  }

  isAwaiting(command: ClientCommand): boolean {
    const phase = forClient(this.#phase);
    return phase.kind === 'waiting' && phase.command === command;
  }

  /** Returns whether a drain of this server has to wait for it. */
  isLeaving(route: Route): boolean {
    if (this.server?.route !== route) return this.#spreader?.replica.isLeaving(route) === true;
    const verdict = this.#verdict(false);
    const since = this.#phase.kind === 'running' ? this.#phase.running.startedAt : this.#detourSince;
    const isLongRead = since !== undefined && this.#isOnlyReading && performance.now() - since > SHORT_READ;
    return verdict !== 'use' && verdict !== 'improve' && !(isLongRead && route.update?.keepsReads === true);
  }

  /** Called when the routes may have changed. */
  reconsider(): void {
    this.#spreader?.replica.reconsider();
    const verdict = this.#verdict(this.phase === 'running' || this.phase === 'working');
    if (typeof verdict === 'object') this.server?.cut(verdict.cut);
    else this.advance();
  }

  /** Does whatever can be done now. A failure in here closes only this session. */
  advance(): void {
    try {
      let before: Phase;
      do {
        before = this.#phase;
        this.#step(before);
      } while (this.#phase !== before || this.client.readOn());
    } catch (error) {
      this.fail(error);
    }
  }

  #on(event: SessionEvent): void {
    this.#phase = nextPhase(this.#phase, event);
  }

  #step(phase: Phase): void {
    switch (phase.kind) {
      case 'logging-in':
        return this.#whileLoggingIn();
      case 'idle':
        return this.#whileIdle();
      case 'waiting':
        return this.#whileWaiting(phase.command, phase.approved);
      case 'running':
        return this.#whileRunning(phase.running);
      case 'discarding':
        return this.#whileDiscarding(phase.response);
      case 'working':
        return this.#closeIfAbandoned();
      case 'closed':
    }
  }

  #whileLoggingIn(): void {
    const link = this.#usableLink();
    if (link !== undefined) return this.#work(() => this.#logIn(link));
    const hasWaitedLong = this.#wasGreetedLate || this.#host.waiting.isLongForLogin(this);
    if (!hasWaitedLong || this.phase !== 'logging-in') return;
    // The client's first statement waits instead of its login, and the session is set up on its first server as after a move.
    this.#detach();
    this.#completeLogin(okPacket(0, this.state.status).subarray(HEADER));
  }

  /** An idle session leaves a server that is drained. It connects again for its next command. */
  #whileIdle(): void {
    const link = this.#link;
    this.#spreader?.onIdle();
    if (link?.hasState === true && this.#idleReads.take())
      return this.#work(() => refresh(this.#placement(link), false));
    const bytes = this.client.input.peek();
    if (bytes !== undefined) {
      const command = this.#reader.read(bytes, this.state);
      if (command.isWhole) this.client.input.drop(bytes);
      this.#on({ kind: 'received', command });
    } else if (this.client.hasEnded) this.#quit();
    else if (link !== undefined && this.#mustLeave(this.#verdict(false))) this.#work(() => this.#leave(link));
  }

  #whileWaiting(command: ClientCommand, approved: ClientCommand | undefined): void {
    if (this.#handleWithoutServer(command)) return;
    const link = this.#usableLink();
    if (link === undefined) return;
    if (!link.hasState) return this.#work(() => this.#logIn(link));
    if (this.#takesDetour(link, command) || !this.#isCurrent(link, command)) return;
    this.#host.waiting.remove(this);
    if (!this.#hasTurn(command)) return;
    const handover = this.#spreader?.handoverFor(command, this.#placement(link));
    if (handover !== undefined) return this.#work(handover);
    const approval = approved
      ? undefined
      : approvalFor(command, { session: this, placement: this.#placement(link), host: this.#host });
    if (approval === undefined) return this.#send(approved ?? command, link.server);
    this.#work(async () => {
      const outcome = await approval();
      if (Buffer.isBuffer(outcome)) this.#answer(outcome);
      else if (link === this.#link) this.#on({ kind: 'approved', command: outcome });
    });
  }

  /** A transaction that may hold locks does not queue behind the writes that wait for them. */
  #hasTurn({ traits }: ClientCommand): boolean {
    const mayHoldLocks = this.state.isInTransaction && !this.#hasJustBegun;
    if (traits === undefined || mayHoldLocks || !isWrite(traits)) return true;
    return this.#host.writes.enter(this, () => this.advance());
  }

  /** Returns whether the command has gone to a replica, or has been answered for having lost its snapshot there. */
  #takesDetour(link: ServerLink, command: ClientCommand): boolean {
    const detour = this.#spreader?.detourFor(command, this.#placement(link));
    if (detour === undefined) return this.state.isRolledBack && this.#tellOfRollback(command);
    this.#host.waiting.remove(this);
    this.#detourSince = performance.now();
    this.#work(async () => {
      const isAnswered = await detour().finally(() => (this.#detourSince = undefined));
      if (isAnswered) this.#answer(NO_RESPONSE);
    });
    return true;
  }

  /** Returns whether the server has every write that the command must see. Otherwise the session waits, or has begun to leave. */
  #isCurrent(link: ServerLink, command: ClientCommand): boolean {
    const { gate, server } = link;
    this.#isReadingAhead = gate !== undefined && needsBarrier(server.route);
    const isOnPrimary = !this.#isReadingAhead && !isOneOfSeveral(server.route, this.role);
    if (isOnPrimary && this.hasReadAhead && mayRead(command)) {
      this.#work(() => this.#comeBack(server.route));
      return false;
    }
    if (gate === undefined) return true;
    const state = gate.stateFor(command, this.state.isInTransaction);
    if (state === 'delayed') this.#waitForServer();
    else if (state === 'check-snapshot') this.#work(() => gate.checkSnapshot(this.#placement(link)));
    else if (state === 'give-up') server.cut('its replica is too far behind');
    return state === 'open';
  }

  async #comeBack(primary: Route): Promise<void> {
    await this.#host.passBack(this, primary);
    if (this.hasReadAhead && forClient(this.#phase).kind === 'waiting') this.#waitForServer();
  }

  #waitForServer(): void {
    this.#host.waiting.add(this, (error) => this.#giveUp(error));
  }

  /** Passes on a long command or a file, as fast as the server takes it. */
  #whileRunning(running: RunningCommand): void {
    const { input } = this.client;
    if (!input.isStreaming) return this.#lingerIfAbandoned(running.command);
    while (input.isStreaming && this.server?.isBackedUp === false) {
      const piece = input.nextPiece();
      if (piece === undefined) return this.#closeIfEnded();
      running.forward(piece);
    }
  }

  #whileDiscarding(response: Buffer): void {
    const { input } = this.client;
    while (input.isStreaming) if (input.nextPiece() === undefined) return this.#closeIfEnded();
    this.#on({ kind: 'ended' });
    if (response.length === 0) return;
    response[3] = input.nextSequence;
    this.client.write(response);
  }

  #closeIfEnded(): void {
    if (this.client.hasEnded) this.close();
  }

  /** Closes the session if its client has disconnected and left nothing to run. The server then sees an ordinary disconnect. */
  #closeIfAbandoned(): void {
    const hasMore = this.client.input.size > 0 || forClient(this.#phase).kind === 'waiting';
    if (!hasMore || this.#link?.hasState !== true) this.#closeIfEnded();
  }

  /**
   * Clients that give up and reconnect would keep an overloaded server busy with logins. So while clients come and go, a command whose client
   * has disconnected gets a moment to end, which leaves a spare connection. A schema change does not, because it must not run after its client.
   */
  #lingerIfAbandoned({ traits }: ClientCommand): void {
    const { spares, clock } = this.#host;
    if (!this.client.hasEnded || this.client.input.size > 0) return;
    this.#abandonedAt ??= clock();
    const isPlain = traits?.statements.every((one) => isDml(one) || one.kind === 'commit') !== false;
    if (isPlain && spares.isInDemand && clock() - this.#abandonedAt < LINGER) return;
    spares.noteLeaving();
    this.close();
  }

  #has(capability: number): boolean {
    return (this.login.capabilities & capability) !== 0;
  }

  #placement({ server }: ServerLink): Placement {
    return { server, state: this.state, allowsMultiStatements: this.allowsMultiStatements };
  }

  get #isOnlyReading(): boolean {
    if (this.state.hasOpenWork) return false;
    return (
      this.#phase.kind !== 'running' ||
      this.#phase.command.traits?.statements.every(({ kind }) => kind === 'select') === true
    );
  }

  #verdict(isActive: boolean): Verdict | 'leave' | undefined {
    return this.#link?.verdict(isActive, this.#isOnlyReading);
  }

  #mustLeave(verdict: Verdict | 'leave' | undefined): boolean {
    const isDue =
      verdict === 'finish' || verdict === 'leave' || (verdict === 'improve' && this.state.held === undefined);
    return isDue && !this.state.hasOpenWork;
  }

  /** Returns the link if its server may get a command now. Otherwise the session waits, or has begun to leave. */
  #usableLink(): ServerLink | undefined {
    const route = this.#link === undefined ? this.#host.routes.choose(this.role) : undefined;
    if (route !== undefined) this.#attach(this.#spareOn(route) ?? this.#host.connect(route, this.ids));
    const link = this.#link;
    const verdict = this.#verdict(true);
    if (link !== undefined && this.#mustLeave(verdict)) this.#work(() => this.#leave(link));
    else if (typeof verdict === 'object') this.server?.cut(verdict.cut);
    else if (verdict !== undefined && verdict !== 'wait') return link;
    // A command whose client has given up must not run later.
    else if (this.client.hasEnded) this.close();
    else this.#waitForServer();
    return undefined;
  }

  /** A session that moves is set up with the statements for a new connection. */
  #spareOn(route: Route): ServerConnection | undefined {
    if (this.phase !== 'logging-in') return undefined;
    return this.#host.spares.take(route, this.login, (id) => this.ids.claim(id));
  }

  #attach(server: ServerConnection): void {
    this.#link = new ServerLink(server, this.#host.routes, this.role);
    server.onLost = (reason) => this.#onLost(server, reason);
    server.onDrain = () => this.advance();
    if (this.role !== 'reads') return;
    this.#link.gate = new ReadGate({
      route: server.route,
      pass: () => this.#host.passBarrier(this.login, server.route),
      onOpen: () => this.advance(),
      onDelay: () => {
        if (this.server === server && this.phase === 'waiting') this.#waitForServer();
      },
      clock: this.#host.clock,
    });
  }

  #detach(): void {
    this.server?.close(this.phase !== 'running');
    this.#link = undefined;
    this.#on({ kind: 'left' });
    this.#host.onSessionLeft();
  }

  async #leave(link: ServerLink): Promise<void> {
    if (link.hasState && !(await depart(this.#placement(link)))) return;
    if (link.hasState) this.#host.count('moved');
    this.#detach();
  }

  /** Runs the proxy's own statements before anything else. If the server is lost meanwhile, `#onLost` has decided what follows. */
  #work(work: () => Promise<void>): void {
    this.#on({ kind: 'began-work' });
    void work()
      .catch((error: unknown) => this.fail(error))
      .then(() => {
        this.#on({ kind: 'ended-work' });
        this.advance();
      });
  }

  fail(error: unknown): void {
    if (error instanceof ServerLost) return;
    if (error instanceof LoginRefused) this.client.write(errorPacket(error.sequence, error));
    // The server refuses the session as it would refuse the client, for example because it has too many connections.
    else if (error instanceof ServerError) this.#respondWith(error);
    this.close(error instanceof LoginRefused ? undefined : messageOf(error), error instanceof CannotContinue);
  }

  async #logIn(link: ServerLink): Promise<void> {
    const { server } = link;
    const isNew = server.clearing === undefined;
    this.#waitForServer();
    const ok = await this.#host.logIn(server, this.login);
    if (forClient(this.#phase).kind === 'logging-in') {
      if (isMigratorUser(this.login.user)) await this.#host.admit(this, server);
      this.#completeLogin(ok);
      if (isNew) server.defer(TRACK, (error) => this.fail(error));
    } else await arrive(this.#placement(link));
    link.hasState = true;
  }

  #completeLogin(ok: Buffer): void {
    const { sequence, proof } = this.#admission;
    const spreadAccount = this.#host.spreadAccountOf(this);
    this.#spreader = spreadAccount && new ReadSpreader(this, this.#host, spreadAccount);
    this.#on({ kind: 'logged-in' });
    this.#host.waiting.remove(this);
    this.state.onStatus(parseOk(ok).status);
    this.client.write(
      packet(sequence, splitOk(ok, this.#has(CAPABILITY.sessionTrack) ? 'usual' : 'none', proof).forClient),
    );
    if (this.#has(CAPABILITY.compress)) this.client.compress();
  }

  /** Handles a command that needs no server, and returns whether it was such a command. */
  #handleWithoutServer(command: ClientCommand): boolean {
    const { code, statement } = command;
    if (code === COMMAND.quit) this.#quit();
    else if (code === COMMAND.changeUser) this.#work(() => this.#changeUser(command));
    else if (code !== COMMAND.closeStatement) return this.state.isRolledBack && this.#tellOfRollback(command);
    else {
      const closing = statement && this.server?.statements.remove(statement);
      if (closing !== undefined) this.server?.write(closing);
      if (statement !== undefined) this.#forget(statement);
      this.#answer(NO_RESPONSE);
    }
    return true;
  }

  #forget(statement: PreparedStatement): void {
    this.#spreader?.closeStatements([statement]);
    this.state.removeStatement(statement);
  }

  /** Leaves its connections to the next client. An id that a client knows is never passed on, because a `KILL` may still name it. */
  #quit(): void {
    const { spares } = this.#host;
    const link = this.#link;
    spares.noteLeaving();
    this.#spreader?.replica.close(true);
    const hasOwnOption = this.allowsMultiStatements !== this.#has(CAPABILITY.multiStatements);
    if (
      link?.hasState === true &&
      link.server.id !== this.id &&
      !link.server.isIdKnown &&
      !hasOwnOption &&
      !this.isKilled &&
      this.state.isClearable
    ) {
      this.#link = undefined;
      spares.add(link.server, this.login);
    }
    this.close();
  }

  /**
   * Tells the client that its transaction was rolled back, and returns whether that has answered the command. Some drivers skip a
   * `COMMIT` if the status shows no transaction, so a ping still shows one.
   */
  #tellOfRollback({ code, traits }: ClientCommand): boolean {
    if (INDEPENDENT_OF_TRANSACTION.has(code)) return false;
    if (code === COMMAND.ping) {
      this.#answer(okPacket(1, this.state.status));
      return true;
    }
    this.state.endRollback();
    if (code === COMMAND.resetConnection || traits?.statements[0]?.kind === 'rollback') return false;
    if (this.#link?.hasState === true)
      this.server?.defer('ROLLBACK AND NO CHAIN NO RELEASE', (error) => this.fail(error));
    this.#answer(errorPacket(1, ROLLED_BACK));
    return true;
  }

  /** Ends the command that waits, without sending it. */
  #answer(response: Buffer): void {
    const phase = forClient(this.#phase);
    if (phase.kind !== 'waiting') return;
    const own = phase.command.code === COMMAND.longData ? NO_RESPONSE : response;
    this.#on({ kind: 'answered', response: own });
    this.#host.waiting.remove(this);
    this.#host.writes.leave(this);
    if (!phase.command.isWhole) this.client.input.beginStream('command');
    else if (own.length > 0) this.client.write(own);
  }

  #respondWith(error: ServerError): void {
    if (forClient(this.#phase).kind === 'logging-in')
      this.client.write(errorPacket(this.#admission.sequence, error));
    else this.#answer(errorPacket(1, error));
  }

  /** Fails a command that has waited too long for a server. The session stays open only if it has no open work that is lost with it. */
  #giveUp(error: ServerError): void {
    const phase = forClient(this.#phase);
    // One that waits for the primary's commits would do so again, and a new connection need not.
    const isStuck = this.hasReadAhead && this.#link?.hasState === true;
    const staysUsable =
      !isStuck &&
      phase.kind === 'waiting' &&
      phase.command.code !== COMMAND.longData &&
      !this.state.hasOpenWork;
    if (this.#link?.hasState === false) this.#detach();
    this.#respondWith(error);
    if (staysUsable) this.advance();
    else this.close();
  }

  /** Cancels a command that has not been sent yet. */
  interrupt(): void {
    const phase = this.#detourSince === undefined ? this.#phase : forClient(this.#phase);
    if (phase.kind !== 'waiting' || phase.command.traits === undefined || this.onReplica !== undefined)
      return;
    this.#answer(errorPacket(1, INTERRUPTED));
    this.advance();
  }

  async #changeUser({ bytes }: ClientCommand): Promise<void> {
    const request = parseChangeUser(bytes.subarray(HEADER), this.login);
    const { scramble } = this.#admission;
    this.#host.waiting.remove(this);
    this.#admission = await authenticate(
      this.client,
      { ...request, scramble, sequence: 1 },
      this.#host.passwords,
    );
    this.#spreader?.replica.close(false);
    this.state = new SessionState();
    if (this.#link !== undefined) this.#link.hasState = false;
    this.#on({ kind: 'changed-user' });
  }

  #send(command: ClientCommand, server: ServerConnection): void {
    const isValid = this.allowsMultiStatements || command.traits?.statements.length === 1;
    const retries = isMigratorUser(this.login.user) && isValid ? retriesFor(command, this.state) : undefined;
    const shown = command.traits && idsShownBy(command.traits);
    if (shown === 'own') server.isIdKnown = true;
    else if (shown === 'all') this.#host.onIdsShown();
    const running = new RunningCommand(command, this, server, retries);
    this.#on({ kind: 'sent', running });
    running.start();
  }

  onCommandEnd(running: RunningCommand): void {
    const link = this.#link;
    // The server has refused a command before its end, and closes the connection.
    if (link === undefined || this.client.input.isStreaming) return this.close();
    this.#on({ kind: 'ended' });
    if (this.#isReadingAhead) this.noteReadAhead();
    const { traits } = running.command;
    if (traits !== undefined && setsGlobals(traits)) this.#host.onGlobalsSet();
    const last = traits?.statements.at(-1);
    if (last !== undefined) this.#hasJustBegun = last.kind === 'begin';
    this.#host.writes.leave(this);
    this.#host.record(this, running, !running.hasFailed);
    this.#idleReads.onCommandEnd();
    this.#spreader?.onCommandEnd(running);
    if (running.needsStatus)
      this.#work(async () => this.state.onStatus((await requestStatus(this.#placement(link))).result.status));
    else if (!running.hasFailed) this.#followOption(running.command, link.server);
    // Long data ends within a step, and the loop of `advance` goes on by itself.
    if (running.command.code !== COMMAND.longData) this.advance();
  }

  #followOption({ code, bytes }: ClientCommand, server: ServerConnection): void {
    if (code === COMMAND.setOption) this.allowsMultiStatements = bytes[HEADER + 1] === 0;
    if (code !== COMMAND.resetConnection) return;
    this.#spreader?.closeStatements(this.state.statements.values());
    this.state = this.state.afterReset();
    server.statements.clear();
    server.defer(TRACK, (error) => this.fail(error));
  }

  #onLost(server: ServerConnection, reason: string): void {
    const running = this.#phase.kind === 'running' ? this.#phase.running : undefined;
    const hadState = this.#link?.hasState === true;
    if (this.isKilled) return this.close();
    if (hadState) {
      const loss = this.state.onLost(running?.interrupted);
      if (loss.kind === 'close') return this.close(`${reason}, and ${loss.reason}`, true);
      this.#host.count(loss.kind === 'resend' ? 'moved' : 'rolled_back', this, reason);
    } else this.#host.routes.noteRefusal(server.route);
    this.#detach();
    // This may be called from within a step.
    queueMicrotask(() => this.advance());
  }

  /** @param reason is logged and counted. It is given only if the proxy itself decides to close the connection. */
  close(reason?: string, isForChange = false): void {
    if (this.#phase.kind === 'closed') return;
    if (reason !== undefined) this.#host.count(isForChange ? 'closed' : 'failed', this, reason);
    // The statements whose client gives up are the slowest.
    if (this.#phase.kind === 'running') this.#host.record(this, this.#phase.running, false);
    this.#detach();
    this.#on({ kind: 'closed' });
    this.#spreader?.replica.close(false);
    this.#idleReads.close();
    this.client.close();
    this.#host.onSessionClosed(this);
  }
}
