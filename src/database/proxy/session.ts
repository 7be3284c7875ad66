/**
 * A client's connection, which outlives its connections to servers. It runs one command at a time: at once if its server may be used,
 * and otherwise after it has waited, moved or been told of a rollback.
 */
import { messageOf } from '../../base/errors.ts';
import { migratorUser } from '../accounts.ts';
import { ClientConnection } from './client-connection.ts';
import { authenticate, LoginRefused, type Admission, type ClientLogin } from './client-login.ts';
import { CommandFlight, textOf, type ClientCommand, type FlightOwner } from './command-flight.ts';
import {
  arrive,
  beginSession,
  CannotContinue,
  checkReads,
  depart,
  requestStatus,
  type Placement,
} from './move-session.ts';
import { parseChangeUser, type Login } from './protocol/handshake.ts';
import {
  CAPABILITY,
  COMMAND,
  errorPacket,
  HEADER,
  okForClient,
  okPacket,
  packet,
  parseOk,
  ServerError,
} from './protocol/packets.ts';
import { INTERRUPTED, ROLLED_BACK } from './proxy-errors.ts';
import { CommandReader } from './read-command.ts';
import type { Role } from './routing/news.ts';
import type { Route, Verdict } from './routing/route-table.ts';
import { withSchemaChangeRetries } from './schema-change-retries.ts';
import { ServerLost, type ServerConnection } from './server-connection.ts';
import type { SessionHost } from './session-host.ts';
import { killFor } from './session-kill.ts';
import { SessionState } from './state/session-state.ts';
import { MAY_READ, type Reads } from './state/statement-traits.ts';

export interface SessionStart {
  readonly id: number;
  readonly role: Role;
  readonly channel: ClientLogin;
  readonly admission: Admission;
  /** The connection whose greeting the client has got, and that greeting's status. */
  readonly server: ServerConnection | undefined;
  readonly status: number;
}

/** These get no response. */
const ONE_WAY = new Set<number>([COMMAND.longData, COMMAND.closeStatement]);
/** These do not depend on a transaction, so they leave the news of its rollback to the next command. */
const BESIDE_TRANSACTION = new Set<number>([
  COMMAND.prepare,
  COMMAND.statistics,
  COMMAND.resetStatement,
  COMMAND.longData,
]);
/** A stream's piece is searched together with this many bytes of the one before. */
const OVERLAP = 32;

export class Session implements FlightOwner {
  readonly id: number;
  readonly role: Role;
  readonly client: ClientConnection;
  readonly #host: SessionHost;
  readonly #hasWaitedForGreeting: boolean;
  readonly #reader = new CommandReader();
  state = new SessionState();
  server: ServerConnection | undefined;
  isKilled = false;
  #admission: Admission;
  /** The client waits for the response to its login. */
  #isLoggingIn = true;
  /** The server has the session's state. */
  #hasArrived = false;
  #allowsMultiStatements: boolean;
  /** The command that is next, or in flight. */
  #command: ClientCommand | undefined;
  #flight: CommandFlight | undefined;
  /** The command may read what the previous server has left. */
  #isChecked = false;
  /** The proxy runs its own statements. */
  #isWorking = false;
  /** While a stream's bytes are dropped, this is the response that follows them. */
  #refusal: Buffer | undefined;
  #streamTail = '';
  #isClosed = false;

  constructor({ id, role, channel, admission, server, status }: SessionStart, host: SessionHost) {
    [this.id, this.role, this.#admission, this.#host] = [id, role, admission, host];
    this.#allowsMultiStatements = (admission.login.capabilities & CAPABILITY.multiStatements) !== 0;
    this.client = new ClientConnection(channel, {
      onInput: () => this.advance(),
      onDrain: () => this.server?.resume(),
      onClose: () => this.close(),
    });
    this.state.onStatus(status);
    this.#hasWaitedForGreeting = server === undefined;
    if (server?.isOpen === true) this.#adopt(server);
  }

  get login(): Login {
    return this.#admission.login;
  }

  get label(): Admission['label'] {
    return this.#admission.label;
  }

  /** Whether it waits for its server. */
  get isBusy(): boolean {
    return this.#flight !== undefined || this.#isWorking;
  }

  /** Returns whether it has yet to leave a server that is being drained. */
  isLeaving(route: Route): boolean {
    if (this.server?.route !== route) return false;
    const verdict = this.#host.routes.verdict(route, this.role, false);
    return verdict !== 'use' && verdict !== 'improve';
  }

  /** Called when the routes may have changed. */
  reconsider(): void {
    const verdict = this.server && this.#host.routes.verdict(this.server.route, this.role, this.isBusy);
    if (typeof verdict === 'object') this.server?.cut(verdict.cut);
    else this.advance();
  }

  /** Does whatever can be done now. A failure in here closes only this session. */
  advance(): void {
    try {
      while (!this.#isClosed && this.#step());
      this.client.readOn();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** @returns whether there may be more to do */
  #step(): boolean {
    if (this.client.input.isStreaming) return this.#stream();
    if (this.isBusy) return this.#noticeEnd();
    if (this.#isLoggingIn) return this.#proceed(undefined) || this.#admitWithoutServer();
    const command = this.#nextCommand();
    return command === undefined
      ? this.#rest()
      : this.#handleWithoutServer(command) || this.#proceed(command);
  }

  /** @param command undefined during a login */
  #proceed(command: ClientCommand | undefined): boolean {
    const server = this.#usableServer();
    if (server === undefined) return false;
    if (command === undefined || !this.#hasArrived) return this.#work(() => this.#logIn(server));
    this.#host.waiting.remove(this);
    return this.#dispatch(command, server);
  }

  /** The session then arrives at its first server as one that has moved. */
  #admitWithoutServer(): boolean {
    const isDue = this.#hasWaitedForGreeting || this.#host.waiting.isLongForLogin(this);
    if (!isDue || this.isBusy || this.#isClosed) return false;
    this.#dropServer();
    this.#completeLogin(okPacket(0, this.state.status).subarray(HEADER));
    return true;
  }

  /** A client that has left with nothing more to run is not waited for, so the server rolls its transaction back. */
  #noticeEnd(): false {
    if (this.client.hasEnded && (this.client.input.size === 0 || !this.#hasArrived)) this.close();
    return false;
  }

  #nextCommand(): ClientCommand | undefined {
    if (this.#command !== undefined) return this.#command;
    const bytes = this.client.input.peek();
    if (bytes === undefined) return undefined;
    [this.#command, this.#isChecked] = [this.#reader.read(bytes, this.state), false];
    if (this.#command.isWhole) this.client.input.drop(bytes);
    return this.#command;
  }

  /** An idle session leaves a server that is drained. It connects again for its next command. */
  #rest(): false {
    if (this.client.hasEnded) this.close();
    else if (this.server !== undefined)
      this.#leaveIfDue(this.#host.routes.verdict(this.server.route, this.role, false));
    return false;
  }

  /** @returns whether it is leaving */
  #leaveIfDue(verdict: Verdict): boolean {
    const { state, server } = this;
    const isDue = verdict === 'finish' ? !state.hasOpenWork : verdict === 'improve' && state.movesFreely;
    if (!isDue || server === undefined) return false;
    this.#work(async () => {
      if (this.#hasArrived) await depart(this.#placement(server));
      if (this.#hasArrived) this.#host.count('moved');
      this.#dropServer();
    });
    return true;
  }

  /** Returns the server if it may get a command now. Otherwise the session waits. */
  #usableServer(): ServerConnection | undefined {
    const { routes, waiting } = this.#host;
    const route = this.server === undefined ? routes.choose(this.role) : undefined;
    if (route !== undefined) this.#adopt(this.#host.connect(route));
    const verdict = this.server && routes.verdict(this.server.route, this.role, true);
    if (typeof verdict === 'object') this.server?.cut(verdict.cut);
    else if (verdict !== undefined && verdict !== 'wait')
      return this.#leaveIfDue(verdict) ? undefined : this.server;
    // A command whose client has given up must not run later.
    else if (this.client.hasEnded) this.close();
    else waiting.add(this, (error) => this.#giveUp(error));
    return undefined;
  }

  #adopt(server: ServerConnection): void {
    this.server = server;
    server.onLost = (reason) => this.#onLost(server, reason);
    server.onDrain = () => this.advance();
  }

  #dropServer(): void {
    const { server } = this;
    [this.server, this.#hasArrived] = [undefined, false];
    server?.close(this.#flight === undefined);
    this.#host.onSessionLeft();
  }

  #placement(server: ServerConnection): Placement {
    const { state, id, login } = this;
    const allowsMultiStatements = this.#allowsMultiStatements;
    return {
      server,
      state,
      id,
      capabilities: login.capabilities,
      allowsMultiStatements,
    };
  }

  /** Runs the proxy's own statements before anything else. If the server is lost meanwhile, `#onLost` has decided what follows. */
  #work(work: () => Promise<void>): false {
    this.#isWorking = true;
    void work()
      .catch((error: unknown) => this.#fail(error))
      .then(() => {
        this.#isWorking = false;
        this.advance();
      });
    return false;
  }

  #fail(error: unknown): void {
    if (error instanceof ServerLost || this.#isClosed) return;
    if (error instanceof LoginRefused) this.client.write(errorPacket(error.sequence, error));
    // The server refuses the session as it would refuse the client, for example because it has too many connections.
    else if (error instanceof ServerError && (this.#isLoggingIn || this.#command !== undefined))
      this.#respondWith(error);
    this.close(error instanceof LoginRefused ? undefined : messageOf(error), error instanceof CannotContinue);
  }

  async #logIn(server: ServerConnection): Promise<void> {
    const [password] = this.#host.passwords(this.login.user);
    if (password === undefined) throw new CannotContinue('its account no longer exists');
    this.#host.waiting.add(this, (error) => this.#giveUp(error));
    const ok = await server.logIn(this.login, password);
    if (this.#isLoggingIn) {
      if (this.login.user === migratorUser) await this.#host.admit(this, server);
      this.#completeLogin(ok);
      this.#begin(server);
    } else await arrive(this.#placement(server));
    this.#hasArrived = server.isOpen;
  }

  #completeLogin(ok: Buffer): void {
    const { sequence, proof, login } = this.#admission;
    this.#isLoggingIn = false;
    this.#host.waiting.remove(this);
    this.state.onStatus(parseOk(ok).status);
    this.client.write(
      packet(sequence, okForClient(ok, (login.capabilities & CAPABILITY.sessionTrack) !== 0, proof)),
    );
  }

  #begin(server: ServerConnection): void {
    beginSession(this.#placement(server), (error) => this.#fail(error));
  }

  /** @returns whether the command is done, or under way */
  #handleWithoutServer(command: ClientCommand): boolean {
    const { code } = command;
    if (code === COMMAND.quit) this.close();
    else if (code === COMMAND.changeUser) this.#work(() => this.#changeUser(command));
    else if (code === COMMAND.closeStatement) this.#closeStatement(command);
    else return this.state.isRolledBack && this.#tellOfRollback(command);
    return true;
  }

  #closeStatement({ statement, bytes }: ClientCommand): void {
    const { state, server } = this;
    if (statement !== undefined) {
      if (this.#hasArrived && statement.failure === undefined) server?.write(statement.forServer(bytes));
      state.journal.remove(statement);
      state.unfinished.delete(statement);
    }
    this.#answer(Buffer.alloc(0));
  }

  /** Some drivers skip a `COMMIT` if the status shows no transaction, so a ping still shows it. */
  #tellOfRollback({ code, traits }: ClientCommand): boolean {
    if (BESIDE_TRANSACTION.has(code)) return false;
    if (code === COMMAND.ping) {
      this.#answer(okPacket(1, this.state.status));
      return true;
    }
    this.state.endRollback();
    if (code === COMMAND.resetConnection || traits?.statements[0]?.kind === 'rollback') return false;
    if (this.#hasArrived)
      this.server?.query('ROLLBACK AND NO CHAIN NO RELEASE').catch((error: unknown) => this.#fail(error));
    this.#answer(errorPacket(1, ROLLED_BACK));
    return true;
  }

  /** Ends the current command without a server. */
  #answer(response: Buffer): void {
    const isWhole = this.#command?.isWhole !== false;
    this.#command = undefined;
    this.#host.waiting.remove(this);
    if (isWhole) return void (response.length > 0 && this.client.write(response));
    this.#refusal = response;
    this.client.input.beginStream('command');
  }

  #respondWith(error: ServerError): void {
    if (this.#isLoggingIn) this.client.write(errorPacket(this.#admission.sequence, error));
    else if (!ONE_WAY.has(this.#command?.code ?? COMMAND.longData)) this.#answer(errorPacket(1, error));
  }

  /** The session has waited too long. It stays only if the error is all that the client needs to know. */
  #giveUp(error: ServerError): void {
    const staysUsable =
      !this.#isLoggingIn && !this.state.hasOpenWork && this.#command?.code !== COMMAND.longData;
    if (!this.#hasArrived) this.#dropServer();
    this.#respondWith(error);
    if (staysUsable) this.advance();
    else this.close();
  }

  /** Cancels a command that has not been sent yet. */
  interrupt(): void {
    if (this.#command?.traits === undefined || this.isBusy) return;
    this.#answer(errorPacket(1, INTERRUPTED));
    this.advance();
  }

  async #changeUser({ bytes }: ClientCommand): Promise<void> {
    const request = parseChangeUser(bytes.subarray(HEADER), this.login);
    this.#command = undefined;
    const { scramble } = this.#admission;
    this.#admission = await authenticate(
      this.client,
      { ...request, scramble, sequence: 1 },
      this.#host.passwords,
    );
    [this.state, this.#isLoggingIn, this.#hasArrived] = [new SessionState(), true, false];
  }

  #dispatch(command: ClientCommand, server: ServerConnection): boolean {
    const { traits, statement } = command;
    if (statement?.failure !== undefined) {
      this.#answer(ONE_WAY.has(command.code) ? Buffer.alloc(0) : errorPacket(1, statement.failure));
      return true;
    }
    if (this.#isChecked) return this.#send(command, server);
    const reads = traits?.reads;
    if (reads !== undefined && this.state.mustCheck(reads))
      return this.#work(() => this.#check(server, reads));
    const killing = killFor(this, command, this.#host);
    if (killing instanceof Promise) return this.#work(async () => this.#answer(await killing));
    return this.#send(killing ?? this.#withRetries(command), server);
  }

  #withRetries(command: ClientCommand): ClientCommand {
    if (this.login.user !== migratorUser) return command;
    return withSchemaChangeRetries(command, this.state) ?? command;
  }

  async #check(server: ServerConnection, reads: Reads): Promise<void> {
    const listed = await checkReads(this.#placement(server), reads);
    this.#isChecked = true;
    if (listed === undefined) return;
    // The list ends with the status that the previous server had.
    const hasEof = (this.login.capabilities & CAPABILITY.deprecateEof) === 0;
    listed.writeUInt16LE(this.state.status, listed.length - (hasEof ? 2 : 4));
    this.#answer(listed);
  }

  #send(command: ClientCommand, server: ServerConnection): boolean {
    const { code, statement, traits, isWhole, rewritten } = command;
    const bytes = rewritten ?? statement?.forServer(command.bytes) ?? command.bytes;
    if (!isWhole && bytes !== command.bytes)
      throw new CannotContinue('a long execution lacks the types of its parameters');
    if (traits !== undefined) this.state.onSent(traits);
    if (!isWhole) this.client.input.beginStream('command');
    const sent = isWhole ? bytes : Buffer.alloc(0);
    if (code !== COMMAND.longData)
      server.send(sent, (this.#flight = new CommandFlight(command, this, server)));
    else this.#sendLongData(command, sent, server);
    return true;
  }

  #sendLongData({ statement }: ClientCommand, bytes: Buffer, server: ServerConnection): void {
    if (statement !== undefined) this.state.unfinished.add(statement);
    this.#command = undefined;
    server.write(bytes);
  }

  /** Passes on the next piece of a long command or a file. */
  #stream(): boolean {
    const [{ input }, refusal] = [this.client, this.#refusal];
    if (refusal === undefined && this.server?.isBackedUp !== false) return false;
    const piece = input.nextPiece();
    if (piece === undefined) return this.client.hasEnded && (this.close(), false);
    if (refusal === undefined) this.#forward(piece);
    else if (!input.isStreaming) this.#endRefusal(refusal);
    return true;
  }

  #forward(piece: Buffer): void {
    if (this.#command?.code === COMMAND.query && !this.#command.isWhole && this.state.lacksResults) {
      const text = this.#streamTail + piece.toString('latin1');
      if (MAY_READ.test(text))
        throw new CannotContinue('a long statement may read a result of the previous server');
      this.#streamTail = text.slice(-OVERLAP);
    }
    this.server?.write(piece);
  }

  #endRefusal(response: Buffer): void {
    this.#refusal = undefined;
    if (response.length === 0) return;
    response[3] = this.client.input.nextSequence;
    this.client.write(response);
  }

  onFileRequest(): void {
    this.client.input.beginStream('file');
  }

  onFlightEnd(flight: CommandFlight): void {
    const [{ server }, { command, needsStatus, hasFailed }] = [this, flight];
    [this.#flight, this.#command] = [undefined, undefined];
    // The server has refused a command before its end, and closes the connection.
    if (server === undefined || this.client.input.isStreaming) return this.close();
    this.#host.onResponse(this, flight);
    if (needsStatus)
      this.#work(async () => this.state.onStatus((await requestStatus(this.#placement(server))).status));
    else if (!hasFailed) this.#followOption(command, server);
    this.advance();
  }

  #followOption(command: ClientCommand, server: ServerConnection): void {
    if (command.code === COMMAND.setOption) this.#allowsMultiStatements = textOf(command).startsWith('\0');
    if (command.code !== COMMAND.resetConnection) return;
    this.state = this.state.afterReset();
    this.#begin(server);
  }

  #onLost(server: ServerConnection, reason: string): void {
    const [flight, hadArrived] = [this.#flight, this.#hasArrived];
    const isStreaming = this.client.input.isStreaming && this.#refusal === undefined;
    this.#dropServer();
    this.#flight = undefined;
    if (this.isKilled) return this.close();
    if (!hadArrived) this.#host.routes.noteRefusal(server.route);
    else if (!this.#survives(flight, isStreaming, reason)) return;
    // This may be called from within a step.
    queueMicrotask(() => this.advance());
  }

  #survives(flight: CommandFlight | undefined, isStreaming: boolean, reason: string): boolean {
    const isPartlyDone = isStreaming || flight?.hasResponded === true || flight?.command.isWhole === false;
    const loss = this.state.onLost(
      flight || isStreaming ? { traits: flight?.command.traits, isPartlyDone } : undefined,
    );
    this.#isChecked = false;
    if (loss.kind === 'close') this.close(`${reason}, and ${loss.reason}`, true);
    else this.#host.count(loss.kind === 'resend' ? 'moved' : 'rolled_back', this, reason);
    return loss.kind !== 'close';
  }

  /** @param reason is logged and counted, if the proxy closes the connection on its own account */
  close(reason?: string, isForChange = false): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (reason !== undefined) this.#host.count(isForChange ? 'closed' : 'failed', this, reason);
    this.#dropServer();
    this.client.close();
    this.#host.onSessionClosed(this);
  }
}
