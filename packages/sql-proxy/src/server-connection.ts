/** One connection from the proxy to a server. */
import { connect, Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import pLimit, { type LimitFunction } from 'p-limit';
import { messageOf } from '@holdfast/base';
import type { ClientConnection } from './client-connection.ts';
import {
  changeUserPayload,
  loginHead,
  loginPayload,
  parseGreeting,
  scrambleOfAuthSwitch,
  tokenFor,
  type Greeting,
  type Login,
  type PasswordHashes,
} from './protocol/handshake.ts';
import {
  CAPABILITY,
  command,
  COMMAND,
  HEADER,
  MARKER,
  packet,
  resultColumns,
  resultRows,
  textValues,
  type Completion,
  type FirstRow,
  type Row,
  type ServerError,
} from './protocol/packets.ts';
import { ResponseReader, type Receiver, type Shape } from './protocol/response-reader.ts';
import { SERVER_LACKS_TLS } from './proxy-errors.ts';
import { ReadBuffers } from './read-buffers.ts';
import type { Route } from './routing/route-table.ts';
import { ServerStatements } from './server-statements.ts';
import { closing, LAST_PREPARED, withId, type PreparedStatement } from './state/prepared-statement.ts';

/** The connection has ended. */
export class ServerLost extends Error {}

/** A server sends these just before it closes a connection: it shuts down, or somebody has killed the connection. */
const FAREWELLS = new Set([1053, 1927]);

export function isFarewell({ code }: ServerError): boolean {
  return FAREWELLS.has(code);
}

/** The proxy's own commands have short responses. In bytes. */
const LONGEST_OWN_RESPONSE = 4 << 20;
/** After this many ms of silence, the system checks whether the server still exists. */
const KEEPALIVE = 30_000;
const OVER_TCP = { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE } as const;

/**
 * After a switchover all sessions connect at once. What does not fit into a server's `back_log` may look connected and never be greeted.
 * So only this many wait for a greeting at a time, and one that has waited for this many ms tries again.
 */
const MOST_OPENING = 32;
const GREETING_PATIENCE = 1_000;
const openings = new WeakMap<Route, LimitFunction>();
const UNCONNECTED = new Socket().destroy();

/** It has an empty list of certificate authorities, so that the system's are not loaded. */
let clientContext: SecureContext | undefined;
/** Resuming saves the certificate's signature, for applications that connect for each request. */
const tlsSessions = new WeakMap<Route, Buffer>();

const ignore = (): void => undefined;

export interface OwnResponse {
  readonly bytes: Buffer;
  /** Its last result. */
  readonly result: Completion;
}

export interface ConnectOptions {
  /** Whether to use TLS. The servers' certificates are self-signed, so it does not verify them. */
  readonly isEncrypted: boolean;
  readonly socketOf?: ((port: number) => string | undefined) | undefined;
  /** Reserves the id in the server's greeting. If that is taken, the connection is opened again and gets the next one. */
  readonly claim?: ((id: number) => boolean) | undefined;
}

export class ServerConnection {
  readonly route: Route;
  readonly greeting: Promise<Greeting>;
  readonly statements = new ServerStatements();
  readonly #options: ConnectOptions;
  readonly #buffers = new ReadBuffers();
  readonly #pending = new Set<(error: Error) => void>();
  #socket = UNCONNECTED;
  #reader = new ResponseReader(CAPABILITY.sessionTrack);
  #capabilities = 0;
  #deferred: Buffer | undefined;
  /** Why it has ended. */
  #lost: string | undefined;
  #isAside = false;
  #isRunning = false;
  /** Set while it is a spare one. It resolves to the response that the next client's login gets. */
  clearing: Promise<Buffer> | undefined;
  /** The connection's id on the server. */
  id = 0;
  /** A client has seen the id, and may send a `KILL` for it at any time. */
  isIdKnown = false;
  isLoggedIn = false;
  /** The account of the last login. */
  user = '';
  onLost = (_reason: string): void => undefined;
  onDrain = (): void => undefined;

  constructor(route: Route, options: ConnectOptions) {
    this.route = route;
    this.#options = options;
    route.sessions += 1;
    this.greeting = openings.getOrInsertComputed(route, () => pLimit(MOST_OPENING))(() => this.#greet());
    // Its owner may have given up before it waits for this.
    this.greeting.catch(ignore);
  }

  async #greet(): Promise<Greeting> {
    let timer: NodeJS.Timeout | undefined;
    const open = (patience: number): void => {
      if (this.#lost !== undefined) return;
      const port = this.route.update?.port ?? 0;
      const path = this.#options.socketOf?.(port);
      const options = path === undefined ? { host: this.route.host, port, ...OVER_TCP } : { path };
      this.#socket.destroy();
      this.#socket = this.#watch(connect({ ...options, onread: this.#reading() }));
      timer = setTimeout(open, patience, 2 * patience);
    };
    for (;;) {
      open(GREETING_PATIENCE);
      const { bytes } = await this.#receive('one-packet').finally(() => clearTimeout(timer));
      const greeting = parseGreeting(bytes.subarray(HEADER));
      this.id = greeting.connectionId;
      if (this.#lost === undefined && this.#options.claim?.(this.id) !== false) return greeting;
    }
  }

  get isOpen(): boolean {
    return this.#lost === undefined;
  }

  /** Whether the server reads more slowly than the client sends. */
  get isBackedUp(): boolean {
    return this.#socket.writableNeedDrain;
  }

  #reading(): { buffer: () => Buffer; callback: (length: number, buffer: Uint8Array) => boolean } {
    return {
      buffer: () => this.#buffers.next(),
      callback: (length, buffer) => {
        this.#buffers.noteRead(length);
        this.#read((buffer as Buffer).subarray(0, length));
        return true;
      },
    };
  }

  #read(bytes: Buffer): void {
    try {
      this.#reader.push(bytes);
    } catch (error) {
      this.cut(messageOf(error));
    }
  }

  #watch(socket: Socket): Socket {
    return socket
      .on('error', (error) => this.cut(error.message))
      .on('end', () => this.cut('the server has closed the connection'))
      .on('drain', () => this.onDrain());
  }

  /**
   * Logs in, or changes the user of a connection that has.
   * @returns the payload of the server's OK packet
   * @throws ServerError if the server refuses, and ServerLost
   */
  async logIn(login: Login, password: PasswordHashes): Promise<Buffer> {
    const token = tokenFor(password, (await this.greeting).scramble);
    const request = this.isLoggedIn
      ? packet(0, changeUserPayload(login, token))
      : await this.#loginPacket(login, token);
    this.statements.clear();
    let { bytes } = await this.request(request, 'one-packet');
    // During a rotation an account has several passwords, and the server asks again for each.
    while (bytes[HEADER] === MARKER.eof) {
      const again = tokenFor(password, scrambleOfAuthSwitch(bytes.subarray(HEADER)));
      ({ bytes } = await this.request(packet(bytes.readUInt8(3) + 1, again), 'one-packet'));
    }
    this.isLoggedIn = true;
    this.user = login.user;
    return bytes.subarray(HEADER);
  }

  async #loginPacket(login: Login, token: Buffer): Promise<Buffer> {
    this.#reader = new ResponseReader(login.capabilities);
    this.#capabilities = login.capabilities;
    if (!this.#options.isEncrypted) return packet(1, loginPayload(login, token, false));
    if (((await this.greeting).capabilities & CAPABILITY.ssl) === 0) throw SERVER_LACKS_TLS;
    const tls = await import('node:tls');
    clientContext ??= tls.createSecureContext({ ca: [] });
    const secureContext = clientContext;
    if (this.#lost !== undefined) throw new ServerLost(this.#lost);
    this.write(packet(1, loginHead(login, true)));
    // Node gives a socket that it upgrades to TLS no buffers of the caller's.
    const secure = tls.connect({
      socket: this.#socket,
      secureContext,
      rejectUnauthorized: false,
      session: tlsSessions.get(this.route),
    });
    secure.on('session', (session: Buffer) => tlsSessions.set(this.route, session));
    this.#socket = this.#watch(secure).on('data', (bytes: Buffer) => this.#read(bytes));
    return packet(2, loginPayload(login, token, true));
  }

  /** A connection that is set aside does not count as one of its route's sessions. */
  setAside(isAside: boolean): void {
    if (this.#lost === undefined) this.route.sessions += Number(this.#isAside) - Number(isAside);
    this.#isAside = isAside;
  }

  #setRunning(isRunning: boolean): void {
    this.route.running += Number(isRunning) - Number(this.#isRunning);
    this.#isRunning = isRunning;
  }

  /** The receiver gets the response to the next command that is written, which is a client's. */
  expect(receiver: Receiver): void {
    this.#setRunning(this.#lost === undefined);
    this.#reader.expect(receiver);
  }

  write(bytes: Buffer): void {
    const deferred = this.#deferred;
    this.#deferred = undefined;
    if (this.#lost === undefined)
      this.#socket.write(deferred === undefined ? bytes : Buffer.concat([deferred, bytes]));
  }

  /** Sends a statement together with the next command, which saves both sides a wake-up. */
  defer(sql: string, onError: (error: ServerError) => void): void {
    this.#reader.expect({
      shape: 'results',
      onData: ignore,
      onEnd: ignore,
      onError: (error) => (isFarewell(error) ? this.cut(error.message) : onError(error)),
    });
    this.#deferred = Buffer.concat([this.#deferred ?? Buffer.alloc(0), command(COMMAND.query, sql)]);
  }

  /** Sends what is written during this turn of the event loop together. */
  batch(): void {
    const socket = this.#socket;
    socket.cork();
    process.nextTick(() => socket.uncork());
  }

  /**
   * Sends one of the proxy's own commands. The caller need not wait for the response before it sends the next.
   * @throws ServerError, and ServerLost
   */
  request(bytes: Buffer, shape: Shape = 'results'): Promise<OwnResponse> {
    const response = this.#receive(shape);
    this.write(bytes);
    return response;
  }

  query(sql: string): Promise<OwnResponse> {
    return this.request(command(COMMAND.query, sql));
  }

  async rows(sql: string): Promise<Row[]> {
    return resultRows((await this.query(sql)).bytes, this.#capabilities).map(textValues);
  }

  /** Returns the first row, or no values without one. */
  async row(sql: string): Promise<Row> {
    return (await this.rows(sql))[0] ?? [];
  }

  async firstRow(sql: string): Promise<FirstRow> {
    const { bytes } = await this.query(sql);
    return {
      row: resultRows(bytes, this.#capabilities).map(textValues)[0] ?? [],
      columns: resultColumns(bytes),
    };
  }

  /** Runs a statement as text, or with the parameters of a client's execution. */
  async run(sql: string, execution: Buffer | undefined): Promise<OwnResponse> {
    if (execution === undefined) return this.query(sql);
    // A failed prepare leaves no last statement, so the two commands after it then find none.
    const prepared = this.prepare(sql);
    const executed = this.request(withId(Buffer.from(execution), LAST_PREPARED));
    this.write(closing(LAST_PREPARED));
    return (await Promise.all([prepared, executed]))[1];
  }

  /** @param statement the client's statement that it stands for on this connection */
  prepare(sql: string, statement?: PreparedStatement): Promise<OwnResponse> {
    const response = this.#receive('prepared', statement);
    response.catch((error: unknown) => this.statements.noteFailure(error));
    this.write(command(COMMAND.prepare, sql));
    return response;
  }

  #receive(shape: Shape, statement?: PreparedStatement): Promise<OwnResponse> {
    if (this.#lost !== undefined) return Promise.reject(new ServerLost(this.#lost));
    return new Promise((resolve, reject) => {
      const parts: Buffer[] = [];
      let length = 0;
      let result: Completion = { affectedRows: 0, insertId: 0, status: 0, warnings: 0 };
      let failure: ServerError | undefined;
      this.#pending.add(reject);
      this.#reader.expect({
        shape,
        onData: (bytes) => {
          parts.push(Buffer.from(bytes));
          length += bytes.length;
          if (length > LONGEST_OWN_RESPONSE) this.cut('a response is too long');
        },
        onResult: (last) => {
          result = last;
        },
        onPrepared: (id) => (statement === undefined ? id : this.statements.add(statement, id)),
        onError: (error) => {
          if (isFarewell(error)) this.cut(error.message);
          else failure = error;
        },
        onEnd: () => {
          this.#pending.delete(reject);
          if (failure === undefined) resolve({ result, bytes: Buffer.concat(parts) });
          else reject(failure);
        },
      });
    });
  }

  /** Passes on what a receiver has just got, and reads no more than the client takes. */
  relay(bytes: Buffer, client: ClientConnection): void {
    client.write(bytes);
    if (!client.isWriting) return;
    this.#buffers.keep();
    if (client.isBackedUp) this.#socket.pause();
  }

  /** Called when the response to a client's command has ended. */
  rest(): void {
    this.#setRunning(false);
    this.#buffers.shrink();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Ends the connection without telling its owner. The server counts one that ends without a `QUIT` as aborted. */
  close(isIdle: boolean): void {
    if (this.#lost !== undefined) return;
    this.#deferred = undefined;
    if (isIdle && this.isLoggedIn) this.write(command(COMMAND.quit));
    this.#end('the proxy has closed it', isIdle);
  }

  cut(reason: string): void {
    if (this.#lost !== undefined) return;
    this.#end(reason, false);
    this.onLost(reason);
  }

  #end(reason: string, flushes: boolean): void {
    this.setAside(true);
    this.#setRunning(false);
    this.#lost = reason;
    this.#reader.stop();
    if (flushes && this.#socket.writableLength > 0) this.#socket.destroySoon();
    else this.#socket.destroy();
    for (const reject of this.#pending) reject(new ServerLost(reason));
  }
}
